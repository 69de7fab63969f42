/** `node test/screenshots.ts FOLDER [SECONDS]` writes a picture of each view on each screen. The charts collect for these seconds. */
import { Effect } from "effect"
import * as Stage from "./Stage.ts"
import * as Views from "./Views.ts"

const [folder = "screenshots", seconds = "5"] = process.argv.slice(2)

const take = async (stage: Stage.Stage): Promise<void> => {
  const { go, page } = await stage.open()
  const login = await stage.open({ isLoggedIn: false })
  await login.go("cluster")
  // Some load, so that the charts have lines.
  for (let at = 0; at < 10 * Number(seconds); at++) {
    // The first seconds are those of the start.
    if (at === 0) await go("users")
    if (at === 2 * Number(seconds)) await go("cluster")
    const calls = Array.from(
      { length: Math.round(14 + 8 * Math.sin(at / 90) + 4 * Math.sin(at / 23)) },
      (_, each) => each
    )
    await Promise.all([
      page.waitForTimeout(100),
      ...calls.map((each) => stage.put(each % 5 % 3, `sessions/${at}-${each}`))
    ])
  }
  for (const { address, name, text } of Views.all) {
    await go(address)
    await page.getByText(text).first().waitFor()
    for (const { colorScheme, name: screen, viewport } of Views.screens) {
      for (
        const [file, each] of name === "cluster"
          ? [[name, page], ["login", login.page]] as const
          : [[name, page]] as const
      ) {
        await each.setViewportSize(viewport)
        await each.emulateMedia({ colorScheme })
        await each.waitForTimeout(name === "cluster" ? 600 : 0)
        await each.screenshot({ path: `${folder}/${file}-${screen}.png`, fullPage: true })
      }
    }
  }
}

await Effect.runPromise(Effect.scoped(Effect.flatMap(Stage.start, (stage) => Effect.promise(() => take(stage)))))
