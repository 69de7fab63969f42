/** Turns the records of a run into what an operator sees. */
import * as Values from "@dkv/workflows/large/Values"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Failing from "@dkv/workflows/journal/Failing"
import * as Format from "@dkv/workflows/journal/Format"
import type { Journal } from "@dkv/workflows/journal/Journal"
import * as Labels from "@dkv/workflows/journal/Labels"
import type * as RunRequests from "@dkv/workflows/requests/RunRequests"
import type * as Rounds from "@dkv/workflows/journal/Rounds"
import {
  type EarlierRound,
  errorOf,
  type Exit,
  type Progress,
  type Status,
  type Step,
  type Workflow
} from "../Views.ts"

export const viewOf = (
  { head, replyId, result, start }: Pick<RunRequests.Found, "head" | "replyId" | "result" | "start">
): Workflow => {
  const [{ address, requestId }, status] = [start.envelope, Format.statusOf(result, head)]
  const labels = Labels.own(head?.labels?.values, {})
  const waitsFor = head?.labels?.values[Labels.limit]
  const failing = Failing.inHead(head, status)
  return {
    name: Format.nameOf(address),
    id: address.entityId,
    ...start.ownKey !== undefined && { key: start.ownKey },
    payload: standIn(start.large) ?? Format.payloadOf(start),
    ...Object.keys(labels).length > 0 && { labels },
    ...waitsFor !== undefined && { waitsFor },
    ...failing && { failing: { step: failing.name, attempts: failing.attempts, error: failing.error } },
    startedMillis: Format.timeOf(requestId),
    ...result?._tag === "Complete" ? progressOf(result.exit) : result?.cause && { error: errorOf(result.cause) },
    ...replyId !== undefined && { stoppedMillis: Format.timeOf(replyId) },
    ...(status === "blocked" || status === "paused") && { error: head!.reason, stoppedMillis: head!.since! },
    status
  }
}

/** That of the error that the run shows, or of its failing step. */
export const stackOf = ({ entries, head, result }: Journal, status: Status): string | undefined => {
  if (status === "blocked") return head!.stack
  const failing = Failing.inHead(head, status)
  if (failing !== undefined) return entries.get(Format.keyOf(failing))?.attempts?.stack
  const cause = result?._tag === "Complete" ? causeOf(result.exit) : result?.cause
  return cause ? Exits.stackOf(cause) : undefined
}

const causeOf = (exit: Exit | undefined): Exits.CauseJson | undefined =>
  exit?._tag === "Failure" ? exit.cause : undefined

export const earlierRoundOf = (
  { entries, isAbridged, number, payload, stoppedAt }: Rounds.Round
): EarlierRound => ({
  number,
  stoppedMillis: stoppedAt,
  payload,
  steps: entries.filter((entry) => !Format.isMemo(entry)).map((entry) => stepOf(entry, false)).sort((one, other) =>
    one.startedMillis - other.startedMillis
  ),
  ...isAbridged && { isAbridged }
})

/** `cutAt` is when the run has stopped. A step without a result has ended then, unless the body had dropped it before. */
export const stepOf = (
  { attempts, dueAt, endedAt, event, exit, kind, name, isDropped, isStopped, startedAt, taken, ticket, waitsFor }:
    Format.Entry,
  isOpen: boolean,
  cutAt?: number
): Step => ({
  kind,
  name,
  startedMillis: startedAt,
  ...dueAt !== undefined && { dueMillis: dueAt },
  ...!isOpen && exit === undefined && !isDropped && cutAt !== undefined &&
    { stoppedMillis: Math.max(startedAt, cutAt) },
  ...endedAt !== undefined && { stoppedMillis: endedAt },
  ...attempts?.error !== undefined && { failedAttempts: attempts.count, lastFailure: attempts.error },
  ...stackField(exit?._tag === "Failure" ? Exits.stackOf(exit.cause) : attempts?.stack),
  ...event !== undefined && { event },
  ...ticket && { limit: waitsFor ?? ticket.key },
  ...isOpen && attempts?.isRunning === true && { isWorking: true },
  ...exit !== undefined
    ? progressOf(exit)
    : isOpen
    ? { status: "running", ...attempts?.error !== undefined && { error: attempts.error } }
    : { status: "failed", error: attempts?.error ?? "interrupted" },
  // The stored `true` or `false` would look like the value of the event.
  ...kind === "event" && exit?._tag === "Success" && { result: exit.value === false ? "timed out" : "received" },
  ...taken && { value: valueOf(taken) },
  ...isStopped && { result: "stopped" }
})

export const stackField = (stack: string | undefined): Pick<Progress, "stack"> => stack === undefined ? {} : { stack }

/** The place of a run in its limit outlasts a round, and so do events. */
export const roundOf = (
  generation: number,
  entries: ReadonlyArray<Format.Entry>
): { readonly number: number; readonly startedMillis?: number } => {
  const steps = entries.filter((entry) => entry.kind !== "limit" && !Format.isMemo(entry))
  const startedMillis = steps.reduce((first, { startedAt }) => Math.min(first, startedAt), Infinity)
  return { number: generation + 1, ...steps.length > 0 && { startedMillis } }
}

export const valueOf = ({ exit }: Format.Queued): unknown => exit._tag === "Success" ? shown(exit) : errorOf(exit.cause)

export const progressOf = (exit: Exit): Progress =>
  exit._tag === "Success"
    ? { status: "completed", result: shown(exit) }
    : { status: "failed", error: errorOf(exit.cause) }

const shown = (exit: Exits.Success): unknown => standIn(exit.large) ?? Exits.valueOf(exit)

/** A large value that was not asked for shows only its size. */
const standIn = (large: Values.Reference | undefined): object | undefined =>
  large === undefined || Values.isLoaded(large) ? undefined : { $large: { bytes: large.bytes } }
