/** The mistakes of a program, and the pauses that they may cause. Source: `workflow-rules/mistakes.md`. */
import { bareWaitOf, blocksOf, type Op, opsOf } from "../language/Program.ts"

const foreign = /does not come from the run/
const unawaited = /has no result: await that first/
const spilled = /has lost this race|its wait had lost a race/
const unreached = /withCompensation of another fiber|lacks a compensation/

export const reasonsOf = (op: Op, isAsync: boolean): Array<RegExp> => {
  const has = (...kinds: ReadonlyArray<Op["kind"]>): boolean => opsOf([op]).some(({ kind }) => kinds.includes(kind))
  switch (op.kind) {
    case "busy":
      return [foreign]
    case "fetch":
      return [/calls fetch/]
    case "bytes":
      return [/draws random bytes/]
    case "compensated":
      return [...op.hasGap ? [foreign] : [], ...op.isForked ? [unreached] : []]
    case "execute":
      return [/asks again for the workflow/]
    case "detach":
      return isAsync ? [unawaited] : []
    case "all":
    case "race":
    case "any": {
      if (!isAsync) return []
      const hidesWait = blocksOf(op).some((lane) =>
        !bareWaitOf(lane) && opsOf(lane).some(({ kind }) => kind === "wait")
      )
      // An `any` whose other lanes have failed awaits a promise that never ends.
      return [...hidesWait ? [spilled] : [], ...has("never") ? [foreign] : []]
    }
    default:
      return []
  }
}
