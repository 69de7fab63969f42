/** Measures the console in Chromium: the size of its first page, the time to open a folder, and what an open page costs writers. */
import type { Client } from "@dkv/client"
import * as Chromium from "@dkv/testing/Chromium"
import { Effect } from "effect"
import { Missing, toBenchError } from "../BenchError.ts"
import { temporaryDirectory } from "../clusters/Cluster.ts"
import * as DkvCluster from "../clusters/DkvCluster.ts"
import * as Limits from "../Limits.ts"
import * as SteadyPuts from "../load/SteadyPuts.ts"
import * as Workload from "../load/Workload.ts"
import { type Options, scaled } from "../Options.ts"
import type { Row } from "../Report.ts"
import * as Rounds from "../rows/Rounds.ts"
import * as Statistics from "../Statistics.ts"

type Browser = Effect.Success<typeof Chromium.launch>

const over = "the first over the second"

/** Half of the keys are in the hundred folders of `tree/`, and half in `flat/`. So each shows a full page. */
const fill = (client: Client.Client["Service"], keys: number) => {
  let next = 0
  const keyOf = (at: number): string => at % 2 === 0 ? `tree/${at / 2 % 100}/${at}` : `flat/${at}`
  const caller = Effect.whileLoop({
    while: () => next < keys,
    body: () => client.put(keyOf(next++), Workload.value, { timeout: "1 minute" }),
    step: () => {}
  })
  return Effect.replicateEffect(caller, Limits.fillCallers, { concurrency: "unbounded", discard: true })
}

/** Runs in the page: from the change of the address until the entries are drawn. */
const opening = (prefix: string): string => `new Promise((resolve) => {
    const begun = performance.now()
    new MutationObserver((_, observer) => {
      if (document.querySelector('.entries a[href*="=${prefix}"]') === null) return
      observer.disconnect()
      resolve((document.body.offsetHeight, performance.now() - begun))
    }).observe(document.body, { childList: true, subtree: true })
    location.hash = "#/keys?prefix=${prefix}"
  })`

const start = Effect.fnUntraced(function*(options: Options, browser: Browser, keys: number) {
  const { endpoints } = yield* DkvCluster.start(yield* temporaryDirectory(options.dataDirectory, "console"))
  const client = yield* DkvCluster.connect({ endpoints })
  yield* fill(client, keys)
  const page = yield* Effect.promise(() => browser.newPage())
  /** The page is at the address only during `use`. */
  const at = <A, E>(address: string, text: string, use: Effect.Effect<A, E>) =>
    Effect.tryPromise(() =>
      page.goto(`http://${endpoints[0]}/ui/#/${address}`).then(() => page.getByText(text).first().waitFor())
    ).pipe(
      Effect.andThen(use),
      Effect.tap(Effect.tryPromise(() => page.goto("about:blank")))
    )
  const evaluate = (code: string) => Effect.tryPromise(() => page.evaluate<number>(code))
  const open = (prefix: string) =>
    Effect.andThen(
      Effect.tryPromise(() =>
        page.getByRole("link", { name: "All keys" }).click().then(() =>
          page.locator(".entries").getByText(prefix).waitFor()
        )
      ),
      evaluate(opening(prefix))
    )
  return {
    client,
    at,
    evaluate,
    millisToOpen: (prefix: string) =>
      at(
        "keys",
        prefix,
        Effect.map(Effect.replicateEffect(open(prefix), Limits.folderOpenings), (all) => Statistics.median(all)!)
      )
  }
})

const transferred = `[...performance.getEntriesByType("navigation"), ...performance.getEntriesByType("resource")]
  .reduce((sum, { transferSize }) => sum + transferSize, 0) / 1000`

const measure = Effect.fnUntraced(
  function*(options: Options) {
    const browser = yield* Chromium.launch
    const keys = Math.max(Limits.fewKeys, scaled(options, Limits.manyKeys))
    const few = yield* start(options, browser, Limits.fewKeys)
    const kilobytes = yield* few.at("cluster", "voters up", few.evaluate(transferred))
    const series = [Rounds.series("what the first page loads", "kB", [kilobytes])]
    yield* Effect.scoped(Effect.gen(function*() {
      const many = yield* start(options, browser, keys)
      yield* Effect.sleep(Limits.restMillis)
      for (const [prefix, content] of [["tree/", "folders"], ["flat/", "keys"]] as const) {
        const { large, small } = yield* Rounds.inTurns(options, "ms", {
          large: { name: `time to open a folder of ${content} among ${keys} keys`, measure: many.millisToOpen(prefix) },
          small: { name: `the same among ${Limits.fewKeys}`, measure: few.millisToOpen(prefix) }
        })
        series.push(large, small, Rounds.ratio(over, large, small))
      }
    }))
    const puts = SteadyPuts.perSecond(few.client, options.seconds)
    yield* Effect.replicateEffect(puts, 2)
    // The page shows the folder that gets the puts, and one of its keys.
    const address = `keys?key=${Buffer.from(Workload.keyOf(0))}`
    const { closed, open } = yield* Rounds.inTurns(options, "1/s", {
      open: { name: "puts while the page of keys is open", measure: few.at(address, "History", puts) },
      closed: { name: "the same without", measure: puts }
    })
    return {
      _tag: "Series",
      row: "console",
      series: [...series, open, closed, Rounds.ratio(over, open, closed)]
    } satisfies Row
  },
  Effect.scoped,
  Effect.mapError(toBenchError)
)

export const run = Effect.fnUntraced(function*(options: Options) {
  return yield* Chromium.path === undefined ? new Missing({ message: `It ${Chromium.missing}` }) : measure(options)
})
