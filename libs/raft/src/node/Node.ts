/**
 * The life of a member: builds it (`Assembly`), starts its actors (`Actors`), and stops both the actors and the waiting
 * callers (`Calls`) when it fails or the scope closes.
 */
import { Monotonic } from "@dkv/base"
import { Deferred, Effect, Exit, Scope } from "effect"
import type { Options, RaftNode } from "../RaftService.ts"
import * as Erasure from "../tasks/Erasure.ts"
import * as Actors from "./Actors.ts"
import { assemble } from "./Assembly.ts"
import * as Calls from "./Calls.ts"
import * as Gauges from "./Gauges.ts"
import * as RaftMetrics from "./RaftMetrics.ts"
import { statusOf } from "./Status.ts"

export const make = Effect.fnUntraced(function*(options: Options) {
  const member = yield* assemble(options)
  const scope = yield* Effect.scope
  const actors = yield* Scope.fork(scope)

  const releaseCallers = (why: string) => {
    member.proposals.stop(why)
    member.readers.stop(why)
    member.changes.stop()
    member.completer.close()
  }
  yield* Effect.addFinalizer(() => Effect.sync(() => releaseCallers(closing)))
  // A member that has to stop also stops its actors, so that the other members see it as silent.
  let failure: string | undefined
  yield* Effect.flip(Deferred.await(member.stopped)).pipe(
    Effect.tap(({ message }) =>
      Effect.sync(() => {
        failure = `This member has stopped: ${message}`
        releaseCallers(failure)
      })
    ),
    Effect.tap(({ message }) =>
      options.logStop === false ? Effect.void : Effect.logError(`raft member ${options.id} has stopped: ${message}`)
    ),
    Effect.andThen(Scope.close(actors, Exit.void)),
    Effect.forkIn(scope)
  )
  yield* Scope.provide(RaftMetrics.publish(member), actors)
  const erasure = yield* Erasure.make(member.applier, options, actors)
  const leader = yield* Actors.start(member, options, erasure, actors)

  return {
    id: options.id,
    ...Calls.make(member, () => failure),
    erase: erasure.run,
    status: Effect.sync(() => statusOf(member, Monotonic.millis(member.clock))),
    snapshots: {
      open: member.applier.pause(Effect.map(member.stateMachine.snapshot, (reader) => {
        const { index, term } = member.applier.head()
        return { index, term, reader }
      }))
    },
    gauges: Effect.sync(() => Gauges.of(member)),
    leader,
    events: member.events.stream,
    latency: Effect.sync(() => member.stages.latency),
    stopped: Deferred.await(member.stopped)
  } satisfies RaftNode["Service"]
})

/** The error of callers when the member is closed. */
const closing = "The member is stopping; nothing was appended, try another member."
