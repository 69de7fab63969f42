/** The calls of one member, in its process or over gRPC. `proto/ctl/control.proto` explains them. */
import { Context } from "effect"
import type { Effect, Stream } from "effect"
import type { Hash } from "../Bytes.ts"
import type { GossipError } from "../GossipError.ts"
import type { PublicKey } from "../grants/Entity.ts"
import type { Proven } from "../grants/Proof.ts"
import type { CutOff, Grant, Revocation } from "../grants/Rule.ts"
import type { Head, Write } from "../grants/Value.ts"
import type { Member } from "../members/Members.ts"
import type { Report } from "../sync/Sessions.ts"
import type { Digests } from "../tree/Content.ts"

export interface ListOptions {
  /** Patterns. The last one that matches decides, and one with `!` in front excludes. Default: all keys. */
  readonly filters?: ReadonlyArray<string> | undefined
  /** Limits the keys before the tail. Default, or 0: no limit. */
  readonly keysMax?: number | undefined
  /** After the present keys come one with an empty name, and then the changes. */
  readonly watch?: boolean | undefined
}

export interface Listed {
  readonly key: string
  /** The SHA-256 of the value in hexadecimal. Empty if the key was deleted or unset. */
  readonly hash: string
  readonly isTail: boolean
}

export interface Built extends Write {
  readonly root: Hash
  readonly hasAccess: boolean
  readonly grants: ReadonlyArray<Grant>
  readonly invalid: ReadonlyArray<Grant>
  readonly revocations: ReadonlyArray<Revocation>
}

export type Affected = Pick<Head, "key" | "isDeleted">

export interface Status {
  readonly name: string
  readonly root: Hash
  readonly digests: Digests
  readonly ruleCount: number
  readonly keyCount: number
  readonly members: ReadonlyArray<Member>
}

type Answer<A> = Effect.Effect<A, GossipError>

/** Answers are as the member gives them. `GossipClient` checks them. */
export class Calls extends Context.Service<Calls, {
  readonly getKey: (key: string) => Answer<Proven | undefined>
  readonly listKeys: (options: ListOptions) => Stream.Stream<Listed, GossipError>
  readonly subscribeKeyVer: (key: string) => Stream.Stream<Proven<Head> | undefined, GossipError>
  readonly buildTransaction: (signer: PublicKey, write: Omit<Write, "time">) => Answer<Built>
  readonly putTransaction: (transaction: Proven) => Answer<void>
  /** Returns the revocations of those that are revoked. */
  readonly putGrants: (grants: ReadonlyArray<Grant>) => Answer<ReadonlyArray<Revocation>>
  readonly putRevocation: (revocation: Revocation) => Answer<void>
  readonly putCutOff: (cutOff: CutOff) => Answer<void>
  /** In the order of their ids. */
  readonly getGrants: (which: "valid" | "ended") => Answer<ReadonlyArray<Grant>>
  readonly preview: (body: Uint8Array) => Stream.Stream<Affected, GossipError>
  readonly status: Answer<Status>
  readonly sync: (address: string) => Answer<Report>
}>()("@dkv/gossip/Calls") {}

/** Whose budget of signatures a call uses. */
export const Caller: Context.Reference<string> = Context.Reference("@dkv/gossip/Caller", {
  defaultValue: () => "program"
})
