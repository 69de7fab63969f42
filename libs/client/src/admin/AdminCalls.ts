/**
 * Calls about members, leadership, users and leases. They use Effect RPC, and go to the first endpoint that answers.
 */
import { type Admin, Hello } from "@dkv/protocol"
import { Cause, Effect, Random, SchemaIssue, Stream } from "effect"
import type { Scope } from "effect"
import type { RpcClientError } from "effect/rpc"
import { type AdminClient, type AdminConnection, tooLarge } from "./AdminConnection.ts"
import * as AdminConnections from "./AdminConnections.ts"
import type { CallOptions } from "../arguments/CallOptions.ts"
import { invalidTimeout, isTimeout } from "../arguments/CallOptions.ts"
import { ClientError, unavailable } from "../ClientError.ts"
import type { Greeter } from "../connection/Greeter.ts"
import * as Limits from "../Limits.ts"

type CallError = Admin.AdminError | RpcClientError.RpcClientError

/** Makes the call. `timeoutMillis` is how long the member may take, and `version` is that of its protocol. */
export type Use<A> = (client: AdminClient, timeoutMillis: number, version: number) => Effect.Effect<A, CallError>

/** Makes a call at the endpoints of a client. */
export type Ask = <A>(isChange: boolean, options: CallOptions | undefined, use: Use<A>) => Effect.Effect<A, ClientError>

export interface Request<A> {
  /** The outcome of a `change` is unknown without an answer. The others can be repeated. */
  readonly kind: "change" | "question" | "renewal"
  readonly timeoutMillis: number
  /** If an endpoint has not answered in this time, further calls try the others first. This call goes on. */
  readonly slowMillis?: number
  /** How long the connection stays open for further calls. Default `Limits.adminIdleMillis`. */
  readonly keepMillis?: number
  /** Each endpoint is tried once, also if it asks to try later. */
  readonly isOnce?: boolean
  readonly use: Use<A>
}

export interface AdminCalls {
  /**
   * Tries the endpoints in turn until one answers, each with its share of the time. A change that may have taken effect
   * is not sent to another endpoint. Fails when no endpoint can be reached. If a reachable member asks to try later, the
   * call is repeated until the deadline.
   */
  readonly call: <A>(endpoints: ReadonlyArray<string>, request: Request<A>) => Effect.Effect<A, ClientError>
  /**
   * Reads a stream from the first endpoint that has one, on a connection of its own. A stream that ends with an error after
   * its beginning is not continued from another member, because its data would differ.
   */
  readonly stream: <A>(
    endpoints: ReadonlyArray<string>,
    use: (client: AdminClient) => Stream.Stream<A, CallError>
  ) => Stream.Stream<A, ClientError>
  /** Has a connection ready for the calls of the next `millis`. */
  readonly prepare: (endpoints: ReadonlyArray<string>, millis: number) => void
}

export const make = Effect.fnUntraced(function*(
  greeter: Greeter,
  nowUnsafe: () => number
): Effect.fn.Return<AdminCalls, never, Scope.Scope> {
  const connections = yield* AdminConnections.make(greeter, nowUnsafe)
  /** Endpoints that could not serve their last call, the last of them last. */
  const failing = new Set<string>()
  /** The failing ones come last. Otherwise each call would spend its time on the same endpoints. */
  const order = (endpoints: ReadonlyArray<string>): ReadonlyArray<string> => [
    ...endpoints.filter((endpoint) => !failing.has(endpoint)),
    ...[...failing].filter((endpoint) => endpoints.includes(endpoint))
  ]

  const demoteAfter = (endpoint: string, millis: number): Effect.Effect<never> =>
    Effect.flatMap(Effect.sleep(millis), () => {
      failing.delete(endpoint)
      failing.add(endpoint)
      return Effect.never
    })

  /** Calls the member at `endpoint`. A change that was sent and not answered is `Unknown`. */
  const attempt = <A>(
    endpoint: string,
    { keepMillis = Limits.adminIdleMillis, kind, use }: Request<A>,
    leftMillis: number,
    onReuse: () => void
  ): Effect.Effect<A, ClientError> => {
    const deadline = nowUnsafe() + leftMillis
    let isSent = false
    const failed = (error: ClientError): ClientError =>
      kind === "change" && isSent
        ? new ClientError({
          reason: "Unknown",
          message: `${endpoint}: ${error.message}: the change may have been made, look before you repeat it`
        })
        : at(endpoint, error)
    const send = Effect.fnUntraced(function*(connection: AdminConnection) {
      const { client, version } = yield* Effect.mapError(connection.ready, failed)
      const check = Effect.mapError(connection.check, failed)
      if (kind !== "renewal") yield* check
      const left = deadline - nowUnsafe()
      const patience = Math.max(1, Math.floor(left - Math.min(Limits.answerMarginMillis, left / 4)))
      const call = yield* Effect.try({ try: () => use(client, patience, version), catch: invalidArgument })
      // An older member keeps the result of the login, whatever happens to its user.
      const mayBeOutdated = greeter.hasLogin && version < Hello.since.outdatedLogins
      if (mayBeOutdated && kind === "change") connection.retire()
      isSent = true
      const answer = Effect.catchCause(call, (cause) => {
        const error = errorOf(cause, endpoint, failed)
        // The member is stopping, or wants a new login.
        if (error.detail === "Stopped" || (mayBeOutdated && error.detail === "PermissionDenied")) connection.retire()
        return Effect.fail(error)
      })
      // A renewal has no time to wait for the ping, and does no harm in a dead connection.
      return yield* kind === "renewal" ? Effect.raceFirst(Effect.andThen(check, Effect.never), answer) : answer
    })
    return Effect.flatMap(connections.shared(endpoint, keepMillis), (connection) => {
      if (connection.wasOpened) onReuse()
      const room = kind === "renewal" ? connection.room.renewal : connection.room.call
      return Effect.raceFirst(Effect.mapError(connection.ended, failed), room.withPermit(send(connection)))
    }).pipe(
      Effect.scoped,
      Effect.timeoutOrElse({
        duration: leftMillis,
        orElse: () => Effect.fail(failed(unavailable(`no answer within ${Math.ceil(leftMillis)} ms`)))
      })
    )
  }

  const call: AdminCalls["call"] = Effect.fnUntraced(function*(given, request) {
    if (!isTimeout(request.timeoutMillis)) return yield* invalidTimeout(request.timeoutMillis)
    const endpoints = order(given)
    const deadline = nowUnsafe() + request.timeoutMillis
    let waitMillis = Limits.retryMinMillis
    let failures: ReadonlyArray<ClientError> = []
    while (true) {
      const round: Array<ClientError> = []
      let isWorthWaiting = false
      for (let position = 0; position < endpoints.length; position++) {
        const leftMillis = deadline - nowUnsafe()
        // An endpoint that gets too little time would leave it open whether a change was made.
        if (leftMillis <= 0 || (position > 0 && leftMillis < Limits.shareMillisMin)) break
        // a change that was not answered is not sent to another member
        const share = request.kind === "change" ? leftMillis : leftMillis / (endpoints.length - position)
        const patience = Math.min(leftMillis, Math.max(share, Limits.attemptMillis))
        const endpoint = endpoints[position]!
        let isReused = false
        const tried = Effect.result(attempt(endpoint, request, patience, () => void (isReused = true)))
        const outcome = yield* Effect.raceFirst(tried, demoteAfter(endpoint, request.slowMillis ?? Infinity))
        // an endpoint that fails again moves to the end
        failing.delete(endpoint)
        if (outcome._tag === "Success") return outcome.success
        const { detail, reason } = outcome.failure
        if (reason !== "Invalid" && (detail === undefined || ["NoLeader", "Stopped", "Untrusted"].includes(detail))) {
          failing.add(endpoint)
        }
        // All members have the same users.
        const isDenied = detail === "Untrusted" && greeter.hasLogin
        if (isDenied || (reason !== "Unavailable" && reason !== "Incompatible")) return yield* outcome.failure
        round.push(outcome.failure)
        // If an old connection has failed, a new one may work.
        if (reason === "Unavailable" && (detail !== undefined || isReused)) isWorthWaiting = true
      }
      if (round.length > 0) failures = round
      const leftMillis = deadline - nowUnsafe()
      if (!isWorthWaiting || request.isOnce === true || leftMillis <= waitMillis) return yield* summary(failures)
      yield* Effect.sleep(Math.ceil(waitMillis * (0.5 + 0.5 * (yield* Random.next))))
      waitMillis = Math.min(waitMillis * 2, Limits.retryMaxMillis)
    }
  })

  const streamAt = <A>(
    endpoint: string,
    use: (client: AdminClient) => Stream.Stream<A, CallError>
  ): Stream.Stream<A, ClientError> => {
    const failed = (error: ClientError) => at(endpoint, error)
    return Stream.unwrap(Effect.gen(function*() {
      const connection = yield* connections.own(endpoint)
      const { client } = yield* Effect.mapError(connection.ready, failed)
      return use(client).pipe(
        Stream.catchCause((cause) => Stream.fail(errorOf(cause, endpoint, failed))),
        Stream.interruptWhen(Effect.mapError(connection.ended, failed)),
        Stream.timeoutOrElse({
          duration: Limits.streamIdleMillis,
          orElse: () => Stream.fail(failed(unavailable(`it has sent nothing for ${Limits.streamIdleMillis / 1000} s`)))
        })
      )
    }))
  }

  const stream: AdminCalls["stream"] = <A>(
    given: ReadonlyArray<string>,
    use: (client: AdminClient) => Stream.Stream<A, CallError>
  ) => {
    const endpoints = order(given)
    const from = (position: number, failures: ReadonlyArray<ClientError>): Stream.Stream<A, ClientError> => {
      if (position === endpoints.length) return Stream.fail(summary(failures))
      let isBegun = false
      return streamAt(endpoints[position]!, use).pipe(
        Stream.tap(() => Effect.sync(() => void (isBegun = true))),
        Stream.catch((error) => {
          if (error.detail === undefined) failing.add(endpoints[position]!)
          return isBegun || (error.reason !== "Unavailable" && error.reason !== "Incompatible")
            ? Stream.fail(error)
            : from(position + 1, [...failures, error])
        })
      )
    }
    return from(0, [])
  }

  return { call, stream, prepare: (endpoints, millis) => connections.keep(order(endpoints)[0]!, millis) }
})

const at = (endpoint: string, { detail, message, reason }: ClientError): ClientError =>
  new ClientError({ reason, message: `${endpoint}: ${message}`, ...detail !== undefined && { detail } })

/** The schema of a call checks its arguments before anything is sent. */
const invalidArgument = (error: unknown): ClientError => {
  const issue = error instanceof Error ? error.cause : undefined
  const fault = SchemaIssue.isIssue(issue)
    ? SchemaIssue.makeFormatterDefault()(issue).replaceAll(/\s+/g, " ")
    : String(error)
  return new ClientError({ reason: "Invalid", message: `an argument of this call is not valid: ${fault}` })
}

/** The error of a call that was begun. `failed` makes that of a call without an answer. */
const errorOf = (
  cause: Cause.Cause<CallError>,
  endpoint: string,
  failed: (error: ClientError) => ClientError
): ClientError => {
  const error = cause.reasons.find(Cause.isFailReason)?.error
  if (error !== undefined) return error._tag === "AdminError" ? translate(error) : failed(unavailable(error.message))
  if (Cause.hasInterruptsOnly(cause)) return failed(unavailable("the connection was closed"))
  const defect = Cause.squash(cause)
  if (defect === tooLarge) return tooLarge
  const message = defect instanceof Error ? defect.message : String(defect)
  // The text of Effect's server for a call that is not in its group.
  return message.startsWith("Unknown request tag")
    ? at(endpoint, tooOld)
    : failed(unavailable(`the member has failed in this call (${message})`))
}

const tooOld = new ClientError({
  reason: "Incompatible",
  message: "this member has an older version without this call: upgrade it, or use another member"
})

/** `detail` is set if the error comes from the member. */
const translate = ({ message, reason }: Admin.AdminError): ClientError => {
  switch (reason) {
    case "Unknown":
    case "Invalid":
      return new ClientError({ reason, message, detail: reason })
    case "NoLeader":
    case "Busy":
    case "Refused":
    case "Stopped":
    case "Lost":
      return new ClientError({ reason: "Unavailable", message, detail: reason })
    default:
      return new ClientError({ reason: "Refused", message, detail: reason })
  }
}

/** Joins the errors of all endpoints into one. */
const summary = (failures: ReadonlyArray<ClientError>): ClientError => {
  const spoken = failures.find(({ detail }) => detail !== undefined)
  const isIncompatible = failures.every(({ reason }) => reason === "Incompatible")
  const message = [...new Set(failures.map(({ message }) => message))].join("; ")
  return new ClientError({
    reason: isIncompatible ? "Incompatible" : "Unavailable",
    message,
    ...(spoken?.detail !== undefined && { detail: spoken.detail })
  })
}
