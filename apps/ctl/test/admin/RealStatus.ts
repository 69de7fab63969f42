/** `dkvctl status` against real members. */
import type { Findings } from "@dkv/protocol"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { dkvctl } from "../Programs.ts"

export interface Entry {
  readonly name: string
  readonly role?: string
  readonly presence: string
  readonly silentMillis: number | null
}

export interface Status {
  readonly exitCode: number
  /** The given member, and then the others. */
  readonly members: ReadonlyArray<Entry>
  readonly findings: ReadonlyArray<Findings.Finding>
  /** Each finding as its kind and its members. */
  readonly kinds: ReadonlyArray<string>
}

/** These depend on the machine that runs the test. */
const ofMachine: ReadonlyArray<Findings.Kind> = ["SlowDisk", "DiskNearlyFull"]

/** Runs `status` until it has exactly these findings, in any order. */
export const statusWith = Effect.fnUntraced(function*(
  cwd: string,
  args: ReadonlyArray<string>,
  wanted: ReadonlyArray<string>
): Effect.fn.Return<Status> {
  for (let attempt = 1;; attempt++) {
    const { exitCode, output } = yield* dkvctl(cwd, [...args, "status", "-w", "json"])
    const [first] = JSON.parse(String(output))
    const findings: Status["findings"] = first.findings
    const kinds = findings.filter(({ kind }) => !ofMachine.includes(kind))
      .map(({ kind, members }) => [kind, ...members.toSorted()].join(" ")).sort()
    const status = { exitCode, members: [first, ...first.others], findings, kinds }
    if (status.members.length === 3 && String(kinds) === String(wanted.toSorted())) return status
    if (attempt === 40) assert.fail(`the status does not have ${wanted.join(", ")}: ${String(output)}`)
    yield* Effect.sleep(500)
  }
})
