/** The commands about alarms, which make the whole cluster refuse puts. */
import { Admin } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import * as Answer from "../Answer.ts"
import type { Cluster } from "../cluster/Cluster.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import { warn } from "../Log.ts"
import * as Params from "../Params.ts"
import * as Session from "../Session.ts"

const kind = Argument.Literals("kind", Admin.Alarm.fields.kind.literals)

const member = (description: string) => Params.textOption("member", "MEMBER", description)

/** An id need not be that of a member: an alarm stays when its member leaves. */
const idOf = Effect.fnUntraced(function*(cluster: Cluster["Service"], given: Option.Option<string>) {
  if (Option.isNone(given)) return undefined
  const found = (yield* cluster.members).members.find(({ name }) => name === given.value)
  if (found !== undefined || /^[0-9a-f]{16}$/.test(given.value)) return found?.id ?? given.value
  return yield* Failure.of(ExitCode.notFound, `there is no member ${given.value}: dkvctl member list shows all`)
})

const answerOf = (alarms: ReadonlyArray<Admin.AlarmView>): Answer.Answer => {
  const rows = alarms.map(({ isAutomatic, kind, member }) => [
    kind,
    member === Admin.noMember ? "cluster" : member,
    isAutomatic ? "automatic" : "raised"
  ])
  return {
    simple: rows.map((row) => `${row.join("\t")}\n`).join(""),
    json: { alarms },
    head: ["kind", "about", "cause"],
    rows
  }
}

const list = Command.make(
  "alarm-list",
  {},
  () =>
    Session.run(({ format }, cluster) =>
      Effect.flatMap(cluster.alarms, (alarms) => Answer.print(format, answerOf(alarms)))
    )
).pipe(
  Command.withDescription(
    "Prints the alarms, and nothing if there are none. While there is one, the cluster refuses puts. An automatic alarm means that the store is at its limit."
  ),
  Command.withShortDescription("List the alarms"),
  Command.withExamples([{ command: "dkvctl alarm list", description: "Why puts are refused" }])
)

const raise = Command.make(
  "alarm-raise",
  {
    kind: kind.pipe(Argument.withDescription("NoSpace stops puts. Corrupt also stops compaction")),
    member: member("The name or id of the member that it is about (default: the whole cluster)")
  },
  (given) =>
    Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const alarm = { kind: given.kind, member: (yield* idOf(cluster, given.member)) ?? Admin.noMember }
      yield* cluster.raiseAlarm(alarm)
      yield* Answer.printChange(format, answerOf([{ ...alarm, isAutomatic: false }]))
    }))
).pipe(
  Command.withDescription("Makes the whole cluster refuse puts until the alarm is disarmed. Reads and deletes go on."),
  Command.withShortDescription("Raise an alarm, which stops puts"),
  Command.withExamples([{
    command: "dkvctl alarm raise Corrupt --member dkv-2",
    description: "Stop puts during a repair"
  }])
)

const disarm = Command.make(
  "alarm-disarm",
  {
    kind: kind.pipe(Argument.withDescription("Only alarms of this kind"), Argument.optional),
    member: member("Only alarms about the member with this name or id")
  },
  (given) =>
    Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const id = yield* idOf(cluster, given.member)
      const alarms = yield* cluster.alarms
      const chosen = alarms.filter(({ isAutomatic, kind, member }) =>
        !isAutomatic && kind === Option.getOrElse(given.kind, () => kind) && member === (id ?? member)
      )
      for (const [at, { kind, member }] of chosen.entries()) {
        yield* Effect.mapError(
          cluster.disarmAlarm({ kind, member }),
          (error) => at === 0 ? error : Failure.of(ExitCode.unknown, `only some alarms are disarmed: ${error.message}`)
        )
      }
      yield* Answer.printChange(format, answerOf(chosen))
      if (alarms.some(({ isAutomatic }) => isAutomatic)) {
        yield* warn("the store is full, so it still refuses puts: dkvctl status says what to do")
      }
    }))
).pipe(
  Command.withDescription(
    "Disarms all alarms, or some of them, and prints those. An automatic alarm ends only when there is room again."
  ),
  Command.withShortDescription("Disarm alarms"),
  Command.withExamples([{ command: "dkvctl alarm disarm", description: "All alarms" }])
)

export const commands = [list, raise, disarm] as const
