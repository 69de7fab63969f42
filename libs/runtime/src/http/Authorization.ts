/** Lets a program decide on each request by what it asks for, and not by its URL. */
import * as Values from "@dkv/workflows/large/Values"
import { Effect, Option } from "effect"
import { isDeepStrictEqual } from "node:util"
import * as RunQueries from "../admin/runs/RunQueries.ts"
import * as CallerIdentity from "../actors/CallerIdentity.ts"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import * as Target from "@dkv/shards/delivery/relay/Target"
import type { RelayedOperation, Prepared } from "@dkv/shards/delivery/relay/RelayedOperation"
import * as Format from "@dkv/workflows/journal/Format"
import * as ErrorResponses from "./ErrorResponses.ts"
import type * as RequestParsing from "./RequestParsing.ts"
import * as SharedKeys from "./SharedKeys.ts"

/** What a request asks for. The strings are decoded, and empty where the route has none. */
export interface Access {
  /** The first part of the path, such as `call`, `emit` or `stream`. */
  readonly action: RequestParsing.Name
  /** The name of the actor or the workflow. */
  readonly type: string
  /** The id of the actor, or the key of the run. For a start, that is the key of its payload. */
  readonly id: string
  /** The call, the event or the stream. */
  readonly name: string
  /** That of a call, an event or a start, as the handler or the run gets it: the output of its schema. */
  readonly payload: unknown
  /** Only in a start that may begin a run anew, which `expose` must allow. One with an event has at least `rerun`. */
  readonly ifExists?: "rerun" | "replace"
}

/** The name of the user, or true, lets a request pass. False or nothing answers 403. A `Response` is sent as it is. */
export type Verdict = string | boolean | Response | null | undefined

export type Authorize = (access: Access, request: Request) => Verdict | PromiseLike<Verdict>

type Decide = (access: Access) => ReturnType<Authorize>

/** An open stream or wait is decided again after this time. The program has as long for that decision. */
const recheckMillis = 30_000

/** Returns the request to serve, or the program's own answer. */
export const check = Effect.fnUntraced(function*(
  target: Target.Target,
  given: RequestParsing.Request,
  decide: Decide | "public"
): Effect.fn.Return<RequestParsing.Request | Response, Problem.Problem> {
  const key = given.idempotencyKey
  if (decide === "public" && key === undefined) return given
  const allowed = yield* checkAccess(target, given, decide === "public" ? () => true : decide)
  if (key !== undefined && !(allowed instanceof Response)) yield* SharedKeys.refuseRepeat(target.store, allowed, key)
  return allowed
})

const checkAccess = Effect.fnUntraced(function*(
  target: Target.Target,
  given: RequestParsing.Request,
  decide: Decide
): Effect.fn.Return<RequestParsing.Request | Response, Problem.Problem> {
  const prepared = kinds[given.route] && (yield* preview(target, { ...given, idempotencyKey: undefined }))
  const verdict = yield* verdictOf(decide, accessOf(given, prepared))
  if (verdict instanceof Response) return verdict
  const caller = verdict === true ? undefined : verdict
  // A user must not get the stored result of another, or of server code, by guessing a key. Earlier releases have stored keys in this form.
  const idempotencyKey = given.idempotencyKey && JSON.stringify([caller, given.idempotencyKey])
  const allowed = { ...given, caller, idempotencyKey, prepared, revoked: revoked(decide, accessOf(given, prepared)) }
  if (kinds[given.route] !== "start") return allowed

  // If the schema generates the key, a repeat is about the run of the first request. Only the name of the user leads to that run.
  const first = idempotencyKey === undefined ? prepared! : yield* preview(target, allowed)
  const isSame = isDeepStrictEqual(first.json, prepared!.json)
  const again = isSame ? verdict : yield* verdictOf(decide, accessOf(given, first))
  if (again instanceof Response) return again
  const start = withAdmit(target, allowed, isSame ? prepared! : first, decide)
  return given.ifExists === undefined && given.event === undefined ? start : yield* checkOptions(target, start, decide)
})

/** Such a start acts on the run of its key. So the program also decides on that run, and on the event as on an `emit`. */
const checkOptions = Effect.fnUntraced(function*(
  target: Target.Target,
  start: RequestParsing.Request,
  decide: Decide
): Effect.fn.Return<RequestParsing.Request | Response, Problem.Problem> {
  const { event, prepared, type } = start
  const id = prepared!.key!
  const found = yield* Effect.catch(
    RunQueries.find(target.store, { name: type, id, by: "key" }),
    (failure) => failure.reason === "NotFound" ? Effect.undefined : Effect.fail(ErrorResponses.ofAdmin(failure))
  )
  if (found !== undefined) yield* start.admit!(found.start)
  if (event === undefined) return start
  const emit = { ...start, route: "emit", id, name: event.name, payload: event.value, prepared: undefined } as const
  const value = yield* preview(target, emit)
  const verdict = yield* verdictOf(decide, accessOf(emit, value))
  return verdict instanceof Response ? verdict : { ...start, event: { ...event, prepared: value } }
})

/**
 * The key of a start may have a run already, whose result the answer would show:
 *
 *     A rule refuses `{ id: "a", scope: "all" }` to guests. An admin starts that, and a guest executes `{ id: "a", scope: "own" }`.
 *
 * So the program also decides on the payload of that run, unless the same user has started it. If that payload no longer fits the
 * schema, the program decides as for `/result`.
 */
const withAdmit = (
  target: Target.Target,
  allowed: RequestParsing.Request,
  prepared: Prepared,
  decide: Decide
): RequestParsing.Request => ({
  ...allowed,
  prepared,
  revoked: revoked(decide, accessOf(allowed, prepared)),
  admit: Effect.fnUntraced(function*(start) {
    if (allowed.caller !== undefined && start.caller === allowed.caller) return
    yield* Effect.mapError(
      Values.load(target.store, start.envelope.address, start.large ? [start.large] : []),
      Problem.ofClient
    )
    const payload = Format.payloadOf(start)
    if (isDeepStrictEqual(payload, prepared.json)) return
    const stored = yield* Effect.catchIf(
      preview(target, { ...allowed, payload, idempotencyKey: undefined, prepared: undefined }),
      ({ code }) => code === "invalid_argument",
      () => Effect.undefined
    )
    const access = { ...accessOf(allowed, prepared), action: stored ? allowed.route : "result", payload: stored?.value }
    if ((yield* verdictOf(decide, access)) instanceof Response) return yield* refused
  })
})

/** Ends when the program no longer allows the access. An error or a missing decision counts as a refusal. */
const revoked = Effect.fnUntraced(function*(decide: Decide, access: Access): Effect.fn.Return<void> {
  while (true) {
    yield* Effect.sleep(recheckMillis)
    const verdict = yield* Effect.option(Effect.timeout(verdictOf(decide, access), recheckMillis))
    if (Option.isNone(verdict) || verdict.value instanceof Response) return
  }
})

const preview = (target: Target.Target, request: RequestParsing.Request): Effect.Effect<Prepared, Problem.Problem> =>
  Target.perform(target, { ...request, kind: kinds[request.route]!, isPreview: true }) as Effect.Effect<
    Prepared,
    Problem.Problem
  >

const accessOf = (
  { event, id, ifExists = event && "rerun", name, route, type }: RequestParsing.Request,
  prepared: Prepared | undefined
): Access => ({
  action: route,
  type,
  id: prepared?.key ?? id,
  name,
  payload: prepared?.value,
  ...route === "start" && ifExists !== undefined && { ifExists }
})

const refused = Effect.fail(Problem.make("permission_denied", "the application does not allow this request"))

/** The operations of the routes that have a payload. */
const kinds: Readonly<Record<RequestParsing.Name, RelayedOperation["kind"] | undefined>> = {
  call: "call",
  send: "send",
  start: "start",
  execute: "start",
  emit: "emit",
  state: undefined,
  changes: undefined,
  stream: undefined,
  result: undefined,
  schemas: undefined,
  "openapi.json": undefined
}

const verdictOf = Effect.fnUntraced(
  function*(decide: Decide, access: Access): Effect.fn.Return<string | true | Response, Problem.Problem> {
    const verdict = yield* Effect.catchDefect(
      Effect.promise(() => Promise.resolve(decide(access))),
      (defect) => ErrorResponses.logged("authorize", defect)
    )
    if (verdict instanceof Response || verdict === true || CallerIdentity.isName(verdict)) return verdict
    return yield* verdict
      ? ErrorResponses.logged(
        "authorize",
        new Error(`it must return true, false, a Response, or ${CallerIdentity.nameRule}`)
      )
      : refused
  }
)
