/** The routes that start runs, and wait for their results. The wait needs only the store, so it outlasts a runner. */
import { Effect } from "effect"
import * as RunQueries from "../admin/runs/RunQueries.ts"
import { decodeDefect } from "@dkv/shards/storage/encoding/Codecs"
import type { CauseJson } from "@dkv/workflows/journal/Exits"
import * as Format from "@dkv/workflows/journal/Format"
import type { Found } from "@dkv/workflows/requests/RunRequests"
import * as Limits from "@dkv/shards/base/Limits"
import type * as Spans from "@dkv/shards/base/Spans"
import * as StandIns from "@dkv/shards/base/errors/StandIns"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import * as Target from "@dkv/shards/delivery/relay/Target"
import * as Records from "@dkv/shards/storage/Records"
import * as ErrorResponses from "./ErrorResponses.ts"
import type { Admit } from "./RequestParsing.ts"
import * as HttpValues from "./HttpValues.ts"
import { randomUUID } from "node:crypto"
import type { RelayedOperation } from "@dkv/shards/delivery/relay/RelayedOperation"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"
import type { Client } from "@dkv/client"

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

type Details = Pick<RelayedOperation,
  "caller" | "idempotencyKey" | "prepared" | "ifExists" | "event" | keyof Spans.Parent>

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
  details?: Details,
  admit?: Admit
): Asked<Progress> =>
  Effect.flatMap(
    start(target, type, payload, details),
    (run) =>
      Effect.mapError(
        wait(target, { name: type, id: run.id, by: "executionId" }, run.key, waitMillis, admit),
        (problem) =>
          problem.code === "unavailable"
            ? Problem.make(
              "deadline_exceeded",
              `${type} "${run.key}" has started, but its result is unknown: ${problem.message}`
            )
            : problem
      )
  )

export const result = (target: Target.Target, type: string, key: string, waitMillis: number): Asked<Progress> =>
  Effect.andThen(
    Target.providersOf(target, { kind: "start", type }),
    wait(target, { name: type, id: key, by: Target.runsBy(target) }, key, waitMillis)
  )

const wait = Effect.fnUntraced(
  function*(
    { follow, stopped, store }: Target.Target,
    run: RunQueries.Lookup,
    key: string,
    millis: number,
    admit?: Admit
  ) {
    const { name } = run
    const first = yield* Effect.mapError(RunQueries.find(store, run), ErrorResponses.ofAdmin)
    // Undefined until the run that a start replaces has ended.
    let found: Pick<Found, "head" | "result" | "start"> | undefined = first.isReplaced ? undefined : first
    if (found !== undefined && admit !== undefined) yield* admit(first.start)
    if (found?.result?._tag !== "Complete" && millis > 0) {
      const ended = Effect.gen(function*() {
        found ??= yield* Effect.mapError(RunQueries.findNext(store, run), ErrorResponses.ofAdmin)
        const { start } = found
        const changes = yield* Effect.forEach(RunRequests.keysOfResult(store.layout, start), follow)
        yield* Effect.raceAllFirst(changes.map((next) => Effect.repeat(next, { until: hasResult })))
      })
      yield* Effect.timeoutOption(stopped === undefined ? ended : Effect.raceFirst(ended, stopped), millis)
      found &&= yield* Effect.mapError(RunQueries.findAgain(store, run, found.start), ErrorResponses.ofAdmin)
      // The key may have another run by now.
      if (
        found !== undefined && admit !== undefined && found.start.envelope.requestId !== first.start.envelope.requestId
      ) {
        yield* admit(found.start)
      }
    }
    if (found === undefined) return { key, status: "running" } satisfies Progress
    const progress: Progress = { key, status: Format.statusOf(found.result, found.head) }
    if (found.result?._tag !== "Complete") return progress
    const exit = yield* Effect.mapError(
      RunRequests.unpack(store, found.start.envelope.address, found.result.exit),
      Problem.ofClient
    )
    if (exit._tag === "Success" && StandIns.isJson(exit.value)) {
      return yield* Effect.fail(Problem.make("internal", `${name} "${key}" has completed, but ${exit.value.message}`))
    }
    return exit._tag === "Success"
      ? { ...progress, result: HttpValues.shown(exit.value) }
      : yield* Effect.fail(problemOf(`${name} "${key}"`, exit.cause))
  },
  Effect.scoped
)

const problemOf = (title: string, cause: CauseJson): Problem.Problem => {
  const reason = cause.find((one) => one._tag !== "Interrupt")
  if (reason === undefined) return Problem.make("aborted", `${title} was interrupted`)
  return reason._tag === "Fail"
    ? Problem.failed(title, reason.error)
    : ErrorResponses.ofDefect(title, decodeDefect(reason.defect ?? null))
}

/** Whether a reply or a start has the result of its run. */
const hasResult = (stored: Client.KeyValue | undefined): boolean => {
  const record = stored && Records.decode<Records.Replies | Format.Row>(stored)
  return record !== undefined &&
    ("replies" in record ? Format.resultOf(record)?._tag === "Complete" : record.result !== undefined)
}
