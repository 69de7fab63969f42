import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFileSync, spawn } from "node:child_process"
import type { ChildProcessByStdio } from "node:child_process"
import * as Fs from "node:fs"
import * as Os from "node:os"
import { createInterface } from "node:readline"
import type { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { fileURLToPath } from "node:url"
import { Limits } from "../src/index.ts"

const program = fileURLToPath(new URL("program.ts", import.meta.url))

/** Starts a program of `program.ts` without a terminal. Closing the scope kills it. */
const start = (...args: ReadonlyArray<string>) =>
  Effect.acquireRelease(
    Effect.sync((): ChildProcessByStdio<null, Readable, Readable> =>
      spawn(process.execPath, [program, ...args], { stdio: ["ignore", "pipe", "pipe"] })
    ),
    (child) => Effect.sync(() => child.kill("SIGKILL"))
  )

/** Runs a program to its end. Returns its output, its error output, and its exit code or signal. */
const ran = (...args: ReadonlyArray<string>) =>
  Effect.flatMap(start(...args), (child) =>
    Effect.promise(async () => {
      const ended = new Promise((resolve) => child.once("exit", (code, signal) => resolve(code ?? signal)))
      return { output: await text(child.stdout), error: await text(child.stderr), code: await ended }
    }))

/** A named pipe without a writer, so that opening it hangs. */
const namedPipe = Effect.acquireRelease(
  Effect.sync(() => {
    const directory = Fs.mkdtempSync(`${Os.tmpdir()}/dkv-cli-`)
    execFileSync("mkfifo", [`${directory}/pipe`])
    return { directory, path: `${directory}/pipe` }
  }),
  ({ directory }) => Effect.sync(() => Fs.rmSync(directory, { recursive: true }))
)

describe("signals", () => {
  for (
    const [kind, signal, code] of [
      ["service", "SIGTERM", 0],
      ["service", "SIGINT", 0],
      ["task", "SIGTERM", 143],
      ["task", "SIGINT", 130],
      ["task", "SIGHUP", 129]
    ] as const
  ) {
    it.live(`a ${kind} that is interrupted by ${signal} ends with exit code ${code}`, () =>
      Effect.gen(function*() {
        assert.deepStrictEqual(yield* ran(kind, signal), { output: "", error: "", code })
      }))
  }

  it.live("a service without a terminal reloads and continues after SIGHUP", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* ran("service", "SIGHUP"), { output: "reloaded\n", error: "", code: 0 })
    }))
})

describe("a file system call that hangs", () => {
  it.live("neither delays the exit nor changes the exit code", () =>
    Effect.gen(function*() {
      const { path } = yield* namedPipe
      assert.deepStrictEqual(yield* ran("ends", "", path), { output: "", error: "", code: 3 })
    }))

  it.live("is not taken for one that has just ended, so the process is not replaced", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* ran("reads", "", program), { output: "exits itself", error: "", code: 3 })
    }))

  it.live("is reported if the program does not stop in time, and the process ends", () =>
    Effect.gen(function*() {
      const { path } = yield* namedPipe
      const error =
        "program: did not stop within 50 ms, so the process was ended; still waiting for a file system call\n"
      assert.deepStrictEqual(yield* ran("does-not-stop", "SIGTERM", path), { output: "", error, code: 1 })
    }))
})

describe("a log that is not read", () => {
  it.live(
    "does not block the program or fill its memory, and every lost line is counted",
    () =>
      Effect.gen(function*() {
        const child = yield* start("logs")
        const unread = yield* Effect.promise(() =>
          new Promise<number>((resolve) => child.stdout.once("data", (bytes) => resolve(Number(bytes))))
        )
        assert.isAtMost(unread, 1.1 * Limits.unreadLogBytesMax)
        const lines = createInterface(child.stderr)[Symbol.asyncIterator]()
        let written = 0
        let missed = 0
        while (missed === 0) {
          const { value = "" } = yield* Effect.promise(() => lines.next())
          const notice = /^missed (\d+)$/.exec(value)
          if (notice === null) written++
          else missed = Number(notice[1])
        }
        assert.strictEqual(written + missed, 50_000)
      })
  )
})
