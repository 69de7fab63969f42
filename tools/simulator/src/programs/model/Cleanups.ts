/** The rule for a body that catches its interrupt. Source: `undo.md`, "Cancel a run". */
import { asksForMode } from "../execution/History.ts"
import type { Facts } from "./Facts.ts"
import { breach, type Breaches } from "./Rules.ts"
import { isMistake } from "../language/Program.ts"

export function* check(run: Facts): Breaches {
  const { final, history: { cleanups, pauses, program }, index, key, lastRound } = run
  const mode = index === 0 ? program.cleanup : undefined
  const pause = pauses.find((one) => one.run === index && asksForMode(one.details))
  if (pause !== undefined && mode !== "late") yield breach("cleanup", `${key} asks for a mode that it does not need`)
  if (mode === undefined || run.restarts > 0) return
  const [first] = cleanups
  const isChosen = mode === "throw" ||
    (mode === "late" && run.accepted("resume").some(({ begun }) => begun.order < (first?.order ?? 0)))
  if (first !== undefined && !isChosen) {
    yield breach("cleanup", `${key} has cleaned up, although nothing has chosen that`)
  }
  const hasEnded = run.passes.some(({ ended, round }) => round === lastRound && ended !== undefined)
  const isCut = final?.status === "failed" && run.passes.some(({ round }) => round === lastRound) && !hasEnded &&
    run.accepted("kill").length === 0
  // An interrupt cannot reject a promise that does not come from the run.
  const mayHang = run.ops.some((op) => op.kind === "never" || isMistake(op))
  if (mode !== "undo" && isCut && !mayHang && first === undefined) {
    yield breach("cleanup", `${key} has skipped its catch`)
  }
  const early = run.undos.find(({ begun, visit }) =>
    visit.pass.round === lastRound && begun.order < (first?.order ?? 0)
  )
  if (early !== undefined && !hasEnded) {
    yield breach("cleanup", `${key} has undone ${early.visit.address} before its catch`)
  }
}
