/** Issues, lists and revokes grants, and signs cut-offs. */
import { type Calls, Entity, type Hash, hex, Limits, type Rule } from "@dkv/gossip/client"
import { TimeText } from "@dkv/protocol"
import { Clock, Effect } from "effect"
import * as Answer from "../Answer.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import type { Format } from "../Settings.ts"
import { grantDigitsMin } from "../Limits.ts"
import type { Connection } from "./Connection.ts"
import * as KeyPairs from "./KeyPairs.ts"
import { failed, iso, table, wrong } from "./Output.ts"
import * as Patterns from "./Patterns.ts"

const { shortId } = Entity

interface Signing {
  /** The name of a key pair, or the file of a private key. */
  readonly as: string | undefined
}

export const issue = Effect.fnUntraced(function*(
  { client, format, root }: Connection,
  given: Signing & {
    readonly holder: string
    readonly patterns: ReadonlyArray<string>
    readonly mayPassOn: boolean
    readonly ttl?: string | undefined
  }
) {
  const pattern = yield* Patterns.only(given.patterns)
  const lifetime = given.ttl === undefined ? undefined : yield* millisOf("--ttl", given.ttl)
  const holder = yield* KeyPairs.publicKey(given.holder)
  if (holder.id === root.id) {
    return yield* wrong("the holder is the root, which needs no grant: name another public key")
  }
  const issuer = yield* KeyPairs.signer(given.as)
  const others = issuer.publicKey.id === root.id ? [] : (yield* client.grants()).filter(({ mayPassOn }) => mayPassOn)
  const grant = yield* client.grant(issuer, { holder, pattern, lifetime, mayPassOn: given.mayPassOn })
  if (!isPlainlyCovered(grant, others, root.id)) {
    const own = others.filter(({ holder }) => holder.id === grant.issuer.id).map(({ pattern }) => pattern)
    yield* Effect.logWarning(
      `${pattern} may be wider than what the issuer can pass on (${own.join(", ")}): ` +
        "the grant counts only for keys that match every grant on its chain"
    )
  }
  yield* Answer.printChange(format, table(head, [rowOf(grant, root.id)], jsonOf(grant)))
})

/** Only for a warning. Members never compare patterns. */
const isPlainlyCovered = ({ issuer, pattern }: Rule.Grant, grants: ReadonlyArray<Rule.Grant>, root: Hash): boolean => {
  const wider = grants.filter(({ pattern: other }) =>
    other === pattern || (other.endsWith("/**") && `${pattern}/`.startsWith(other.slice(0, -2)))
  )
  const reached = new Set([root])
  for (let depth = 0; depth < Limits.chainGrantsMax; depth++) {
    for (const grant of wider) if (reached.has(grant.issuer.id)) reached.add(grant.holder.id)
  }
  return reached.has(issuer.id)
}

/** `you` names a public key whose grants are marked. */
export const list = Effect.fnUntraced(function*({ client, format, root }: Connection, isEnded: boolean, you?: string) {
  const own = you === undefined ? undefined : (yield* KeyPairs.publicKey(you)).id
  const grants = yield* client.grants(isEnded ? "ended" : "valid")
  yield* Answer.print(
    format,
    table(head, grants.map((grant) => rowOf(grant, root.id, own)), { grants: grants.map(jsonOf) })
  )
})

export const revoke = Effect.fnUntraced(function*(
  { client, format }: Connection,
  { as, dryRun, id, skipList }: Signing & { readonly id: string; readonly dryRun: boolean; readonly skipList?: boolean }
) {
  const valid = yield* client.grants()
  yield* refuseHolder(valid, id)
  // A grant that ended with its issuer's grant can come back, so it can be revoked too.
  const grant = yield* byPrefix([...valid, ...yield* client.grants("ended")], id)
  const issuer = yield* KeyPairs.signer(as)
  if (!valid.includes(grant)) yield* Effect.logWarning("this grant has already ended")
  const others = valid.filter((other) => other.holder.id === grant.holder.id && other.id !== grant.id)
  const affected = skipList === true ? undefined : yield* client.revoke(issuer, grant, { dryRun: true })
  if (affected !== undefined) yield* preview(format, affected)
  for (const other of others) yield* Effect.logWarning(`the holder still has the grant ${named(other)}`)
  if (!dryRun) yield* client.revoke(issuer, grant, { skipList: true })
  yield* conclude(format, `${dryRun ? "would revoke" : "revoked"} ${named(grant)}`, {
    grant: jsonOf(grant),
    otherGrants: others.map(jsonOf),
    dryRun,
    affected
  })
})

export const cutOff = Effect.fnUntraced(function*({ client, format }: Connection, { dryRun, ...given }: Signing & {
  readonly patterns: ReadonlyArray<string>
  readonly olderThan: string
  readonly dryRun: boolean
  readonly force: boolean
}) {
  const pattern = yield* Patterns.only(given.patterns)
  const time = (yield* Clock.currentTimeMillis) - (yield* millisOf("--older-than", given.olderThan))
  const root = yield* KeyPairs.signer(given.as)
  const listed = yield* client.cutOff(root, { pattern, time, dryRun: true })
  const json = { pattern, time: iso(time), dryRun: true, affected: listed }
  yield* preview(format, listed)
  if (!dryRun && !given.force && listed.some(({ isDeleted }) => !isDeleted)) {
    if (format === "json") yield* conclude(format, "", json)
    return yield* failed("this would destroy the listed values for good: write them again first, or add --force")
  }
  const affected = dryRun ? listed : yield* client.cutOff(root, { pattern, time })
  yield* conclude(format, `${dryRun ? "would cut" : "cut"} off ${pattern} before ${iso(time)}`, {
    ...json,
    dryRun,
    affected
  })
})

/** `grant` takes the name of a holder. Here a name such as `db` must not pass as the beginning of an id. */
const refuseHolder = Effect.fnUntraced(function*(grants: ReadonlyArray<Rule.Grant>, typed: string) {
  const pair = (yield* KeyPairs.exists(KeyPairs.pathsOf(typed).public)) ? yield* KeyPairs.publicKey(typed) : undefined
  const held = grants.filter(({ holder }) => holder.id === pair?.id || shortId(holder.id) === typed)
  if (pair === undefined && held.length === 0) return
  return yield* wrong(
    `${typed} is a holder: give the id of a grant. Its grants: ${held.map(named).join(", ") || "none"}`
  )
})

const byPrefix = (grants: ReadonlyArray<Rule.Grant>, typed: string): Effect.Effect<Rule.Grant, Failure> => {
  const prefix = typed.trim().toLowerCase()
  if (!/^[0-9a-f]+$/.test(prefix)) {
    return wrong(`"${typed}" is not the id of a grant: the list of grants begins with them`)
  }
  const [first, second] = grants.filter(({ id }) => hex(id).startsWith(prefix))
  if (first === undefined) {
    return Failure.of(ExitCode.notFound, `the member has no grant whose id begins with ${prefix}`)
  }
  if (second === undefined && prefix.length < grantDigitsMin) {
    return wrong(
      `give at least ${grantDigitsMin} digits, because a revocation is final. ${prefix} begins ${named(first)}`
    )
  }
  return second === undefined
    ? Effect.succeed(first)
    : wrong(`several grants begin with ${prefix}, such as ${named(first)} and ${named(second)}: give more digits`)
}

/** JSON has the keys in its one object at the end. A closed pipe must not look like a change that was made. */
const preview = (format: Format, affected: ReadonlyArray<Calls.Affected>) =>
  format === "json" ? Effect.void : Effect.mapError(
    Answer.print(
      format,
      table(["kind", "key"], affected.map((one) => [one.isDeleted ? "tombstone" : "value", one.key]), {})
    ),
    ({ message }) => failed(`nothing was changed, because ${message}`)
  )

const conclude = <A extends { readonly affected: ReadonlyArray<Calls.Affected> | undefined; readonly dryRun: boolean }>(
  format: Format,
  summary: string,
  json: A
) =>
  Effect.gen(function*() {
    const answer = table(
      ["result"],
      [[json.affected === undefined ? summary : `${summary}; keys unset: ${json.affected.length}`]],
      json
    )
    yield* (json.dryRun ? Answer.print : Answer.printChange)(format, answer)
  })

/** A forgotten unit would make days into milliseconds. */
const millisOf = (flag: string, text: string): Effect.Effect<number, Failure> => {
  const time = TimeText.parse(text)
  return time?.hasUnit
    ? Effect.succeed(time.millis)
    : wrong(`${flag} "${text}" is no time: write for example 12h or 30d`)
}

const named = ({ id, pattern }: Rule.Grant): string => `${shortId(id)} for ${pattern}`

const head = ["id", "pattern", "issuer", "holder", "terms"]

const rowOf = ({ expiry, holder, id, issuer, mayPassOn, pattern }: Rule.Grant, root: Hash, you?: Hash) => {
  const who = (key: Entity.PublicKey) => key.id === you ? "you" : key.id === root ? "root" : shortId(key.id)
  const terms = [...mayPassOn ? ["may be passed on"] : [], ...expiry === Infinity ? [] : [`until ${iso(expiry)}`]]
  return [shortId(id), pattern, `issued by ${who(issuer)}`, `issued to ${who(holder)}`, terms.join(", ")]
}

const jsonOf = ({ expiry, holder, id, issuer, mayPassOn, pattern, time }: Rule.Grant) => ({
  id: hex(id),
  pattern,
  issuer: hex(issuer.id),
  holder: hex(holder.id),
  mayPassOn,
  time: iso(time),
  expiry: expiry === Infinity ? null : iso(expiry)
})
