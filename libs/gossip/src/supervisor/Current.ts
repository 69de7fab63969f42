/** The services of the present run of a supervised member, or the reason why there are none. */
import { Effect, Exit, Scope } from "effect"
import type { Context } from "effect"
import type * as Gossip from "../Gossip.ts"
import { GossipError } from "../GossipError.ts"
import type { Members } from "../members/Members.ts"

export type Services = Context.Context<Gossip.Services | Members>

/** Mutable. Only the supervisor changes it. */
export class Current {
  /** Undefined between two runs. */
  services: Services | undefined
  /** Why the tree cannot be used. There always is a reason between two runs. */
  private refusal: string | undefined = "the gossip member has not started"
  private readonly registrations = new Set<(services: Services) => Effect.Effect<void>>()

  /** Fails between two runs. */
  readonly running: Effect.Effect<Services, GossipError> = Effect.suspend(() =>
    this.services === undefined ? this.unavailable() : Effect.succeed(this.services)
  )

  /** Also fails while the tree is incomplete. */
  readonly serving: Effect.Effect<Services, GossipError> = Effect.suspend(() =>
    this.refusal === undefined ? this.running : this.unavailable()
  )

  /** With a `refusal`, the tree is incomplete until `serve` is called. */
  start(services: Services, refusal: string | undefined): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.services = services
      this.refusal = refusal
      return Effect.forEach([...this.registrations], (renew) => renew(services), { discard: true })
    })
  }

  serve(): void {
    this.refusal = undefined
  }

  stop(refusal: string): void {
    this.services = undefined
    this.refusal = refusal
  }

  /** Registers a handler with the present run and with each later one, until the scope closes. */
  register(
    add: (services: Services) => Effect.Effect<unknown, never, Scope.Scope>
  ): Effect.Effect<void, never, Scope.Scope> {
    return Effect.gen({ self: this }, function*() {
      const outer = yield* Effect.scope
      let inner = yield* Scope.fork(outer)
      const renew = Effect.fnUntraced(function*(services: Services) {
        yield* Scope.close(inner, Exit.void)
        inner = yield* Scope.fork(outer)
        yield* Scope.provide(add(services), inner)
      })
      this.registrations.add(renew)
      yield* Effect.addFinalizer(() => Effect.sync(() => this.registrations.delete(renew)))
      if (this.services !== undefined) yield* renew(this.services)
    }).pipe(Effect.uninterruptible)
  }

  private unavailable(): Effect.Effect<never, GossipError> {
    return Effect.fail(new GossipError({ reason: "Unavailable", message: this.refusal! }))
  }
}
