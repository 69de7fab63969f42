/**
 * A caller shows that it may write below the prefix by doing so. While it has connections, it writes its _pass_ again every few
 * seconds, and runners check that. The credential has the hash of a token, so a user who can only read it cannot use it.
 *
 * The credential, the keys of the connections and their receipts are on one long lease, which outlasts an outage.
 */
import type { ClientError } from "@dkv/client"
import { Deferred, Effect, RcRef } from "effect"
import type { Scope } from "effect"
import { createHash, randomBytes } from "node:crypto"
import * as Limits from "@dkv/shards/base/Limits"
import { Broken } from "@dkv/shards/network/Frames"
import type { Store } from "@dkv/shards/storage/Store"

/** The lease and the token that the connections of one caller share. */
export interface Credential {
  readonly lease: number
  readonly token: string
  readonly lost: Effect.Effect<never, Broken>
  /** Why it could not be written. */
  trouble: string | undefined
  /** Calls that were sent, and have no known outcome. Their handlers need the lease to commit, also after this process has ended. */
  unanswered: number
}

export const hashOf = (token: string): string => createHash("sha256").update(token).digest("hex")

/** One credential for all connections of a process. It ends with the last one. */
export const share = Effect.fnUntraced(
  function*(store: Store): Effect.fn.Return<Effect.Effect<Credential, ClientError, Scope.Scope>, never, Scope.Scope> {
    const shared: RcRef.RcRef<Credential, ClientError> = yield* RcRef.make({
      acquire: make(store, Effect.suspend(() => RcRef.invalidate(shared)))
    })
    return RcRef.get(shared)
  }
)

const make = Effect.fnUntraced(
  function*(
    { client, layout }: Store,
    forget: Effect.Effect<void>
  ): Effect.fn.Return<Credential, ClientError, Scope.Scope> {
    const { id: lease } = yield* client.grantLease(Limits.receiptMillis)
    const lost = yield* Deferred.make<never, Broken>()
    const credential: Credential = {
      lease,
      token: randomBytes(32).toString("hex"),
      lost: Deferred.await(lost),
      trouble: undefined,
      unanswered: 0
    }
    // Without an answer it ends by itself.
    yield* Effect.addFinalizer(() =>
      credential.unanswered > 0 ? Effect.void : Effect.ignore(client.revokeLease(lease, { timeout: Limits.tickMillis }))
    )
    const write = client.put(layout.credential(lease), hashOf(credential.token), { lease })
    yield* write
    yield* Effect.andThen(client.renewLease(lease), write).pipe(
      Effect.map(() => credential.trouble = undefined),
      Effect.catchIf(
        ({ detail }) => detail !== "LeaseNotFound",
        ({ message }) => Effect.sync(() => credential.trouble = message)
      ),
      Effect.delay(Limits.credentialMillis),
      Effect.forever,
      Effect.catch(({ message }) => Effect.andThen(forget, Deferred.fail(lost, new Broken({ message })))),
      Effect.forkScoped
    )
    return credential
  }
)
