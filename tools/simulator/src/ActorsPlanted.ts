/** Bugs that the simulation of actors has to find. `Planted.ts` explains the form. */
import { rules } from "./actors/Ledger.ts"
import type { Planted } from "./Planted.ts"

const hangs = "the load does not end"

export const planted: ReadonlyArray<Planted> = [
  {
    name: "commit without the fence",
    // Two owners write the same chunk of a stream, and its caller acknowledges the wrong one.
    breaks: [rules.fence, rules.stream],
    file: "libs/runtime/src/store/Commits.ts",
    find: "changes.toTransaction(fence)",
    replace: "changes.toTransaction([])"
  },
  {
    name: "ignore a stored result",
    breaks: [rules.twice],
    file: "libs/runtime/src/actor/Activation.ts",
    find: "if (Option.isSome(stored)) return",
    replace: "if (Option.isSome(stored) && message.key !== undefined) return"
  },
  {
    name: "let a call overtake a send",
    breaks: [rules.order],
    file: "libs/runtime/src/actor/Calling.ts",
    find: "  sentTo.set(name, {})\n",
    replace: ""
  },
  {
    name: "commit without the revisions that were read",
    breaks: [rules.isolated, rules.twice],
    file: "libs/runtime/src/Commit.ts",
    find: "changes?.expected.has(key) === false",
    replace: "changes?.expected.has(key) === true"
  },
  {
    name: "do not look for the timers of an earlier owner",
    breaks: [rules.lost, rules.workflow, rules.drained, hangs],
    file: "libs/runtime/src/inbox/Timers.ts",
    find: "private earliest = 0",
    replace: "private earliest = Infinity"
  },
  {
    name: "forget the messages that had no room",
    breaks: [rules.lost, rules.order, rules.workflow, rules.drained, hangs],
    file: "libs/runtime/src/inbox/Feed.ts",
    find: "if (this.cursor === undefined) this.cursor = this.bounds.key\n      else this",
    replace: "if (this.cursor !== undefined) this"
  },
  {
    name: "deliver the messages of one commit in reverse",
    breaks: [rules.order],
    file: "libs/runtime/src/inbox/Mailboxes.ts",
    find: "one.key < other.key ? -1 : 1",
    replace: "one.key < other.key ? 1 : -1"
  },
  {
    name: "run later messages after a failed commit",
    breaks: [rules.order],
    file: "libs/runtime/src/actor/Activation.ts",
    find: "      this.unconfirmed = this.actors.inbox.mailboxes.get(requestId)\n",
    replace: ""
  },
  {
    name: "refuse the activities of a compensation",
    breaks: [rules.workflow, rules.drained, rules.undone],
    file: "libs/runtime/src/workflows/Compensation.ts",
    find: "{ ...instance, interrupted: true }",
    replace: "instance"
  },
  {
    name: "store a result for an abandoned run",
    breaks: [rules.undone],
    file: "libs/runtime/src/workflows/Compensation.ts",
    find: "if (abandoned) return Abandon.now",
    replace: "if (abandoned) return Effect.void"
  },
  {
    name: "forget that a compensation has begun",
    breaks: [rules.undone],
    file: "libs/runtime/src/workflows/Compensation.ts",
    find: "if (hasFinalizers && ",
    replace: "if (false && "
  }
]
