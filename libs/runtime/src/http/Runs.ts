/** Starts runs from outside, and waits for their results. The wait needs only the store, so it outlasts a runner. */
import { Effect } from "effect"
import * as Executions from "../admin/Executions.ts"
import { decodeDefect } from "../storage/encoding/Codecs.ts"
import type { CauseJson } from "../workflows/journal/Exits.ts"
import * as Format from "../workflows/journal/Format.ts"
import * as Limits from "../base/Limits.ts"
import * as Problem from "../delivery/relay/Problem.ts"
import * as Target from "../delivery/relay/Target.ts"
import * as Records from "../storage/Records.ts"
import * as Failures from "./Failures.ts"
import * as Values from "./Values.ts"
import { randomUUID } from "node:crypto"
import type { Operation } from "../delivery/relay/Operation.ts"

export interface Started {
  readonly key: string
  /** The execution id. */
  readonly id: string
}

export interface Progress {
  readonly key: string
  readonly status: Format.Status
  readonly result?: unknown
}

type Asked<A> = Effect.Effect<A, Problem.Problem>

type Details = Pick<Operation, "caller" | "idempotencyKey" | "prepared" | "traceparent">

/** A member repeats a start at another runner if the first one crashes. So it always has an idempotency key there. */
export const start = (target: Target.Target, type: string, payload: unknown, details: Details = {}): Asked<Started> =>
  Target.perform(target, {
    ...details,
    idempotencyKey: details.idempotencyKey ?? (target.isLocal ? undefined : randomUUID()),
    kind: "start",
    type,
    id: "",
    payload,
    timeoutMillis: Limits.callMillis
  }) as Asked<Started>

export const execute = (
  target: Target.Target,
  type: string,
  payload: unknown,
  waitMillis: number,
  details?: Details
): Asked<Progress> =>
  Effect.flatMap(
    start(target, type, payload, details),
    (run) =>
      Effect.mapError(wait(target, type, run, waitMillis), (problem) =>
        problem.code === "unavailable"
          ? Problem.make(
            "deadline_exceeded",
            `${type} "${run.key}" has started, but its result is unknown: ${problem.message}`
          )
          : problem)
  )

export const result = (target: Target.Target, type: string, key: string, waitMillis: number): Asked<Progress> =>
  Effect.andThen(Target.providersOf(target, { kind: "start", type }), wait(target, type, { key, id: key }, waitMillis))

const wait = Effect.fnUntraced(
  function*({ follow, store }: Target.Target, name: string, { id, key }: Started, millis: number) {
    const find = Effect.mapError(Executions.find(store, { name, id }), Failures.ofAdmin)
    let found = yield* find
    if (found.result?._tag !== "Complete" && millis > 0) {
      const next = yield* follow(store.layout.replies(found.start.envelope.requestId))
      const ended = Effect.repeat(next, {
        until: (stored) => Format.resultOf(stored && Records.decode<Records.Replies>(stored))?._tag === "Complete"
      })
      found = yield* Effect.andThen(Effect.timeoutOption(ended, millis), find)
    }
    const progress: Progress = { key, status: Format.statusOf(found.result, found.head) }
    if (found.result?._tag !== "Complete") return progress
    const { exit } = found.result
    return exit._tag === "Success"
      ? { ...progress, result: Values.shown(exit.value) }
      : yield* Effect.fail(problemOf(`${name} "${key}"`, exit.cause))
  },
  Effect.scoped
)

const problemOf = (title: string, cause: CauseJson): Problem.Problem => {
  const reason = cause.find((one) => one._tag !== "Interrupt")
  if (reason === undefined) return Problem.make("aborted", `${title} was interrupted`)
  return reason._tag === "Fail"
    ? Problem.failed(title, reason.error)
    : Failures.ofDefect(title, decodeDefect(reason.defect ?? null))
}
