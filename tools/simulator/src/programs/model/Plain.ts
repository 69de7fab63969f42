/**
 * A plain interpreter: one operation after the other, without a journal. It takes from the history only what comes from outside the run:
 * events, the results of children, and the answers of `since`.  Where lanes race or fail, the outcome is open, and all work that follows is possible.
 */
import type { Pass } from "../execution/History.ts"
import type { Block, Op } from "../language/Program.ts"
import { valueOfStep } from "./Results.ts"

export type Outcome = ReadonlyArray<string> | "fails" | "open"

/** Interprets one pass, and collects the operations that it has done. */
export class Interpreter {
  /** The paths of the steps, calls and sends. */
  readonly done = new Set<string>()
  private readonly pass: Pass

  constructor(pass: Pass) {
    this.pass = pass
  }

  block(ops: Block, turns: string): Outcome {
    return this.sequence(ops.map((op) => () => this.operation(op, turns)))
  }

  private sequence(parts: ReadonlyArray<() => Outcome>): Outcome {
    const values: Array<string> = []
    for (const part of parts) {
      const outcome = part()
      if (typeof outcome === "string") return outcome
      values.push(...outcome)
    }
    return values
  }

  private operation(op: Op, turns: string): Outcome {
    const path = `${op.id}${turns}`
    const given = this.pass.visits.find((visit) => visit.path === path)?.ended
    const inner = (ops: Block) => () => this.block(ops, turns)
    if (op.kind === "step" || op.kind === "call" || op.kind === "send") this.done.add(path)
    switch (op.kind) {
      case "step":
        return op.trouble?.startsWith("declines") || op.trouble === "breaks and fails"
          ? "fails"
          : [`${path}=${valueOfStep(op)}`]
      case "uuid":
      case "wait":
      case "execute":
        return given === undefined ? "open" : given.isOk ? [given.text] : "fails"
      case "since": {
        if (given?.isOk !== true) return "open"
        const isNew = given.text.startsWith(`${path}=true`)
        return this.sequence([() => [`${path}=${isNew}`], inner(isNew ? op.body : op.otherwise)])
      }
      case "all": {
        const outcome = this.sequence(op.lanes.map(inner))
        return outcome === "fails" ? "open" : outcome
      }
      case "try": {
        const outcome = this.block(op.body, turns)
        if (op.isFinally) return this.block(op.otherwise, turns) === "open" ? "open" : outcome
        return outcome === "fails" ? this.block(op.otherwise, turns) : outcome
      }
      case "branch":
        return this.sequence([inner([op.test]), inner(op.test.value ? op.body : op.otherwise)])
      case "loop":
        return this.sequence(
          Array.from({ length: op.times }, (_, turn) => () => this.block(op.body, `${turns}.${turn}`))
        )
      case "compensated":
        return this.block([op.work], turns)
      case "label":
      case "busy":
      case "fetch":
      case "bytes":
        return []
      case "fail":
      case "throw":
        return "fails"
      case "race":
      case "any":
      case "detach":
      case "never":
        return "open"
      default:
        return [`${path}=ok`]
    }
  }
}
