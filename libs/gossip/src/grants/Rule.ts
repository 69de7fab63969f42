/** Rules say which values count: grants, revocations and cut-offs. Each is a signed body. Times are in milliseconds. */
import type { Result } from "effect"
import { attempt, type Hash, Malformed, Reader, sha256, Writer } from "../Bytes.ts"
import * as Entity from "./Entity.ts"
import * as Pattern from "./Pattern.ts"
import { checkSignature, checkTime, Kind, messageOf } from "./Signed.ts"

interface Common {
  /** The SHA-256 of `body`. */
  readonly id: Hash
  readonly body: Uint8Array
  readonly signature: Uint8Array
  readonly issuer: Entity.PublicKey
  readonly time: number
}

/** The holder may write the keys that match, if the issuer may. */
export interface Grant extends Common {
  readonly _tag: "Grant"
  readonly holder: Entity.PublicKey
  readonly pattern: string
  /** All keys that match begin with it. */
  readonly prefix: string
  readonly mayPassOn: boolean
  /** `Infinity` if it does not expire. */
  readonly expiry: number
}

/** The grant is void on each chain on which the issuer of the revocation has issued it, or a grant before it. */
export interface Revocation extends Common {
  readonly _tag: "Revocation"
  /** The ids of the grant, of its issuer and of its holder. */
  readonly grant: Hash
  readonly granter: Hash
  readonly holder: Hash
}

/** Values and tombstones that match and are older than `time` are void. Only the root can issue it. */
export interface CutOff extends Common {
  readonly _tag: "CutOff"
  readonly pattern: string
}

export type Rule = Grant | Revocation | CutOff

/** Who signs a rule, for which tree, and with which time. */
export interface Issue {
  readonly root: Entity.PublicKey
  readonly issuer: Entity.Entity
  readonly time: number
}

export interface Terms {
  readonly holder: Entity.PublicKey
  readonly pattern: string
  readonly mayPassOn?: boolean | undefined
  readonly expiry?: number | undefined
}

export const grant = (issue: Issue, terms: Terms): Result.Result<Grant, string> =>
  sign("Grant", issue, (writer) => {
    const { expiry = Infinity, holder, mayPassOn = false, pattern } = terms
    writer.blob(holder.der).text(Pattern.check(pattern)).boolean(mayPassOn)
    writer.uint(6, expiry === Infinity ? 0 : checkTime(expiry))
  })

/** Its time is at least 1 ms after that of the grant. */
export const revocation = (issue: Issue, revoked: Grant): Result.Result<Revocation, string> =>
  sign("Revocation", { ...issue, time: Math.max(issue.time, revoked.time + 1) }, (writer) => writer.blob(revoked.body))

export const cutOff = (issue: Issue, pattern: string): Result.Result<CutOff, string> =>
  sign("CutOff", issue, (writer) => writer.text(Pattern.check(pattern)))

export const isGrant = (rule: Rule): rule is Grant => rule._tag === "Grant"

export const claimOf = (root: Entity.PublicKey, { body, issuer, signature }: Rule): Entity.Claim => ({
  signer: issuer,
  message: messageOf(root, body),
  signature
})

/** Checks all but the signature. Throws `Malformed`. The rule has its own memory, because it is kept for long. */
export const parse = (body: Uint8Array, signature: Uint8Array): Rule => {
  const copy = Buffer.allocUnsafeSlow(body.length + checkSignature(signature).length)
  copy.set(body)
  copy.set(signature, body.length)
  return parseBody(copy.subarray(0, body.length), copy.subarray(body.length))
}

export const write = (writer: Writer, rule: Rule): Writer => writer.blob(rule.body).blob(rule.signature)

export const read = (reader: Reader): Rule => parse(reader.blob(), reader.blob())

const sign = <Tag extends Rule["_tag"]>(tag: Tag, { issuer, root, time }: Issue, rest: (writer: Writer) => void) =>
  attempt(() => {
    const writer = new Writer().uint(1, Kind[tag]).uint(6, checkTime(time)).blob(issuer.publicKey.der)
    rest(writer)
    const body = writer.finish()
    return parse(body, Entity.sign(issuer, messageOf(root, body))) as Extract<Rule, { readonly _tag: Tag }>
  })

const parseBody = (body: Uint8Array, signature: Uint8Array): Rule => {
  const reader = new Reader(body)
  const readRest = readers[reader.uint(1)]
  if (readRest === undefined) throw new Malformed("this is no grant, revocation or cut-off")
  const time = checkTime(reader.uint(6))
  const rule = readRest(reader, {
    id: sha256(body),
    body,
    signature,
    time,
    issuer: Entity.publicFromDer(reader.blob())
  })
  if (reader.remaining > 0) throw new Malformed(`the body has ${reader.remaining} bytes too many`)
  return rule
}

const readers: Readonly<Record<number, (reader: Reader, common: Common) => Rule>> = {
  [Kind.Grant]: (reader, common) => {
    const holder = Entity.publicFromDer(reader.blob())
    const pattern = Pattern.check(reader.text())
    const mayPassOn = reader.boolean()
    const expiry = reader.uint(6) || Infinity
    if (holder.id === common.issuer.id) throw new Malformed("the issuer of a grant cannot be its holder")
    if (expiry <= common.time) throw new Malformed("the grant expires before it is issued: choose a later expiry")
    return { _tag: "Grant", holder, pattern, prefix: Pattern.prefixOf(pattern), mayPassOn, expiry, ...common }
  },
  [Kind.Revocation]: (reader, common) => {
    const body = reader.blob()
    if (body[0] !== Kind.Grant) throw new Malformed("only a grant can be revoked")
    const revoked = parseBody(body, common.signature) as Grant
    if (common.time <= revoked.time) throw new Malformed("the revocation is not later than its grant")
    return { _tag: "Revocation", grant: revoked.id, granter: revoked.issuer.id, holder: revoked.holder.id, ...common }
  },
  [Kind.CutOff]: (reader, common) => ({ _tag: "CutOff", pattern: Pattern.check(reader.text()), ...common })
}
