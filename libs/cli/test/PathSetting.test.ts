import { NodeServices } from "@effect/platform-node"
import { assert, it } from "@effect/vitest"
import { Console, Effect, FileSystem } from "effect"
import * as Os from "node:os"
import { Environment, PathSetting } from "../src/index.ts"

const variables = new Map(Object.entries({
  HOME: { value: "/home/ann", file: "" },
  ODD: { value: "/a$HOME", file: "" },
  BASE: { value: "$HOME/base", file: ".env" },
  TILDE: { value: "~/base", file: ".env" },
  LOOP: { value: "$LOOP/x", file: ".env" }
}))

/** The path or the error, and then the warnings. */
const resolved = Effect.fnUntraced(function*(text: string) {
  const warnings: Array<string> = []
  const path = yield* PathSetting.resolve("dkv", { text, from: "DKV_DATA_DIR" }).pipe(
    Effect.catch(({ message }) => Effect.succeed(message)),
    Effect.provideService(Environment.Variables, variables),
    Effect.provideService(Console.Console, { ...globalThis.console, warn: (line) => void warnings.push(line) })
  )
  return [path, ...warnings].join("\n")
})

it.layer(NodeServices.layer)("a path in a setting", (it) => {
  it.effect("has its variables expanded", () =>
    Effect.gen(function*() {
      const paths = {
        "$HOME/dkv": "/home/ann/dkv",
        "${HOME}1/${NONE:-x}": "/home/ann1/x",
        "${NONE:-$HOME}/dkv": "/home/ann/dkv",
        "$BASE/dkv": "/home/ann/base/dkv",
        "$TILDE/dkv": `${Os.homedir()}/base/dkv`,
        "$ODD": "/a$HOME",
        "/mnt/share$/$1": "/mnt/share$/$1"
      }
      for (const [text, path] of Object.entries(paths)) assert.strictEqual(yield* resolved(text), path)
    }))

  it.effect("is refused if that is not possible", () =>
    Effect.gen(function*() {
      assert.strictEqual(
        yield* resolved("$NONE/dkv"),
        "DKV_DATA_DIR \"$NONE/dkv\" cannot be expanded: the variable NONE is not set. Write the full path"
      )
      assert.include(yield* resolved("$LOOP"), "LOOP refers to itself")
      for (const text of ["$(pwd)/dkv", "${HOME%/}", "~ann/dkv"]) assert.include(yield* resolved(text), "only a shell")
    }))

  it.effect("stays as it is written while there is data under that name", () =>
    Effect.gen(function*() {
      const fileSystem = yield* FileSystem.FileSystem
      const root = yield* fileSystem.makeTempDirectoryScoped()
      yield* fileSystem.makeDirectory(`${root}/$HOME/dkv/log`, { recursive: true })
      assert.match(yield* resolved(`${root}/$HOME/dkv`), /\$HOME\/dkv\ndkv: DKV_DATA_DIR is not expanded/)
      yield* fileSystem.remove(`${root}/$HOME/dkv/log`, { recursive: true })
      assert.strictEqual(yield* resolved(`${root}/$HOME/dkv`), `${root}//home/ann/dkv`)
      yield* fileSystem.makeDirectory(`${root}/a$b`)
      assert.strictEqual(yield* resolved(`${root}/a$b/new`), `${root}/a$b/new`)
    }))
})
