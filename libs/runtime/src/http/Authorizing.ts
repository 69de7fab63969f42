/** Lets a program decide on each request by what it asks for, and not by its URL. */
import { Effect, Option } from "effect"
import * as Identity from "../actors/Identity.ts"
import * as Problem from "../delivery/relay/Problem.ts"
import * as Target from "../delivery/relay/Target.ts"
import { entityOf } from "../workflows/journal/Format.ts"
import type { Prepared } from "../delivery/relay/Operation.ts"
import * as Failures from "./Failures.ts"
import type * as Requests from "./Requests.ts"

/** What a request asks for. The texts are decoded, and empty where the route has none. */
export interface Access {
  /** The first part of the path, such as `call`, `emit` or `stream`. */
  readonly action: Requests.Name
  /** The name of the actor or the workflow. */
  readonly type: string
  /** The id of the actor, or the key of the run. For a start, that is the key of its payload. */
  readonly id: string
  /** The call, the event or the stream. */
  readonly name: string
  /** That of a call, an event or a start. It has passed its schema. */
  readonly payload: unknown
}

/** The name of the user, or true, lets a request pass. False or nothing answers 403. A `Response` is sent as it is. */
export type Verdict = string | boolean | Response | null | undefined

export type Authorize = (access: Access, request: Request) => Verdict | PromiseLike<Verdict>

/** Returns the request to serve, or the program's own answer. */
export const check = Effect.fnUntraced(function*(
  target: Target.Target,
  given: Requests.Request,
  decide: (access: Access) => ReturnType<Authorize>
): Effect.fn.Return<Requests.Request | Response, Problem.Problem> {
  const { idempotencyKey, name, route: action, type } = given
  const isStart = action === "start" || action === "execute"
  const kind = isStart ? "start" : action === "call" || action === "send" || action === "emit" ? action : undefined
  // JSON has several spellings of one value, and a schema may generate the key. So the program decides on what its code will get.
  const prepared = kind && (yield* Target.perform(target, { ...given, kind, isPreview: true })) as Prepared
  const id = prepared?.key ?? given.id
  const verdict = yield* Effect.catchDefect(
    Effect.promise(() => Promise.resolve(decide({ action, type, id, name, payload: prepared?.value }))),
    (defect) => Failures.logged("authorize", defect)
  )
  if (verdict instanceof Response) return verdict
  if (!verdict) {
    return yield* Effect.fail(Problem.make("permission_denied", "the application does not allow this request"))
  }
  if (verdict !== true && !Identity.isName(verdict)) {
    return yield* Failures.logged(
      "authorize",
      new Error(`it must return true, false, a Response, or ${Identity.nameRule}`)
    )
  }
  if (!isStart && (yield* isExecutionId(target, type, id))) {
    return yield* Effect.fail(Problem.make("not_found", `there is no workflow ${type} with the key "${id}"`))
  }
  const caller = verdict === true ? undefined : verdict
  // One user must not get the stored result of another by guessing a key.
  const own = idempotencyKey && JSON.stringify([caller, idempotencyKey])
  return { ...given, caller, idempotencyKey: own, prepared: prepared?.json }
})

/** The routes find a run by its execution id too. A user could choose that of another user's run as their own name. */
const isExecutionId = (
  { store: { client, layout } }: Target.Target,
  workflowName: string,
  executionId: string
): Effect.Effect<boolean, Problem.Problem> =>
  /^[\da-f]{32}$/.test(executionId)
    ? Effect.mapBoth(client.get(layout.keyed(entityOf({ workflowName, executionId }), "run", "")), {
      onSuccess: Option.isSome,
      onFailure: Problem.ofClient
    })
    : Effect.succeed(false)
