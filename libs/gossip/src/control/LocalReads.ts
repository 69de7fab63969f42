/** The calls that read the replica of this process. */
import { Clock, Effect, Stream } from "effect"
import { hex } from "../Bytes.ts"
import { type GossipError, invalid, parsed } from "../GossipError.ts"
import * as Key from "../grants/Key.ts"
import * as Pattern from "../grants/Pattern.ts"
import * as Rule from "../grants/Rule.ts"
import type * as Value from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import * as Pace from "../Pace.ts"
import type { Replica } from "../tree/Replica.ts"
import type { Calls, Listed, ListOptions } from "./Calls.ts"
import * as Filter from "./Filter.ts"
import { checkIssuer } from "./LocalWrites.ts"

type Reads = Pick<Calls["Service"],
  "getKey" | "listKeys" | "subscribeKeyVer" | "buildTransaction" | "getGrants" | "preview">

const checked = (key: string): Effect.Effect<string, GossipError> => parsed(() => Key.check(key))

export const make = (replica: Replica["Service"]): Reads => {
  const { content } = replica
  const { authority } = content
  /** Each page of `GetGrants` needs the sorted list. */
  let sorted: { readonly digest: string; readonly grants: ReadonlyArray<Rule.Grant> } | undefined
  const sortedGrants = (): ReadonlyArray<Rule.Grant> => {
    const digest = content.rules.digest() + authority.rules.byId.size
    if (sorted?.digest !== digest) {
      sorted = {
        digest,
        grants: [...authority.rules.byId.values()].filter(Rule.isGrant).sort((a, b) => a.id < b.id ? -1 : 1)
      }
    }
    return sorted.grants
  }
  return {
    getKey: (key) => Effect.map(Effect.andThen(checked(key), replica.values([key])), ([found]) => found),

    listKeys: (options) => Stream.unwrap(list(replica, options)),

    subscribeKeyVer: (key) =>
      Effect.andThen(checked(key), replica.watches.key(key)).pipe(
        Effect.map((take) => Stream.fromIterableEffectRepeat(Effect.flatMap(take, replica.heads))),
        Stream.unwrap
      ),

    buildTransaction: Effect.fnUntraced(function*(signer, { key, value }) {
      yield* Effect.andThen(checked(key), replica.running)
      const now = yield* Clock.currentTimeMillis
      const chain = yield* Pace.run(() => authority.chainFor(signer.id, key, now))
      const revocationsOf = ({ id }: Rule.Grant) => authority.rules.revocationsOf(id)
      const ended = authority.endedGrants(signer.id, now).filter(({ prefix }) => key.startsWith(prefix))
      const invalid: Array<Rule.Grant> = []
      yield* Pace.forEach(
        ended.take(Limits.transactionGrantsMax),
        (grant) => Pattern.matches(grant.pattern, key) && invalid.push(grant)
      )
      return {
        key,
        value,
        time: content.nextTime(key, now),
        root: authority.root.id,
        hasAccess: chain !== undefined,
        grants: chain ?? [],
        invalid,
        revocations: [...invalid.values().flatMap(revocationsOf).take(Limits.transactionGrantsMax)]
      }
    }),

    getGrants: (which) =>
      Effect.andThen(
        replica.running,
        Pace.run(() => sortedGrants().filter((grant) => authority.isActive(grant) === (which === "valid")))
      ),

    preview: (body) =>
      Stream.unwrap(Effect.gen(function*() {
        const rule = yield* parsed(() => Rule.parse(body, new Uint8Array(64)))
        if (rule._tag === "Grant") return yield* invalid("only a revocation or a cut-off has a preview")
        yield* checkIssuer(replica, rule)
        const now = yield* Clock.currentTimeMillis
        const prefix = rule._tag === "CutOff" ? Pattern.prefixOf(rule.pattern) : ""
        const ended = replica.scan(prefix, (head) => authority.wouldEnd(rule, head, now))
        return Stream.map(ended, ({ isDeleted, key }) => ({ key, isDeleted }))
      }))
  }
}

const listed = (key: string, head: Value.Head | undefined, isTail: boolean): Listed => ({
  key,
  hash: head === undefined || head.isDeleted ? "" : hex(head.valueHash),
  isTail
})

const list = Effect.fnUntraced(function*(replica: Replica["Service"], { filters = [], keysMax, watch }: ListOptions) {
  const { prefix, selects } = yield* parsed(() => Filter.parse(filters))
  const present = replica.scan(prefix, ({ isDeleted, key }) => !isDeleted && selects(key)).pipe(
    Stream.take(keysMax || Infinity),
    Stream.map((head) => listed(head.key, head, false))
  )
  if (watch !== true) return present
  // The watch begins before the scan, so that no change falls between the two.
  const take = yield* replica.watches.prefix(prefix)
  const changes = Effect.gen(function*() {
    const keys: Array<string> = []
    while (keys.length === 0) yield* Pace.forEach(yield* take, (key) => selects(key) && keys.push(key))
    return (yield* replica.heads(keys)).map((head, at) => listed(keys[at]!, head, true))
  })
  return present.pipe(
    Stream.concat(Stream.succeed(listed("", undefined, true))),
    Stream.concat(Stream.fromIterableEffectRepeat(changes))
  )
})
