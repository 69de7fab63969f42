/** The keys of actors below their prefix. `docs/internals/actor-formats.md` describes them. */
import { createHash } from "node:crypto"
import * as Limits from "../base/Limits.ts"

export interface Entity {
  readonly entityType: string
  readonly entityId: string
}

export interface Address extends Entity {
  readonly shardId: { readonly group: string; readonly id: number }
}

/** All that the keys of a request are made from. */
export interface Name {
  readonly requestId: string
  readonly address: Address
  readonly tag: string
  /** The primary key, without the address and the tag. */
  readonly key?: string | undefined
}

/** The lists of finished requests that have a retention. */
export type Expiring = keyof typeof Limits.retentionMillis

export type Kind = Expiring | "failed"

/** The length of an id, and of a time, in a key. */
const width = 16

/** The type of the entity of a run is this string and the name of its workflow. */
export const workflowTypes = "Workflow/"

/** The type of the actors that start the runs of schedules. The id of each is the name of its schedule. */
export const scheduleType = "dkv/Schedule"

export class Layout {
  readonly prefix: string
  readonly settings: string
  readonly runners: string
  /** The runners that wait for the end of older ones. */
  readonly waiting: string
  readonly machines: string
  readonly locks: string
  readonly evicted: string
  readonly unreachable: string
  readonly shards: string
  readonly states: string
  readonly firstFields: string
  readonly types: string
  readonly exposed: string
  readonly runs: string
  readonly runsAreListed: string
  readonly sharedLists: string
  readonly requestsOfWorkflows: string
  readonly allRequests: string
  readonly allResults: string
  readonly allEnded: string
  readonly allRemoved: string
  readonly allStreams: string
  readonly discarded: string
  readonly disks: string
  readonly backupTrouble: string
  readonly retentions: string
  readonly sharedJournal: string
  readonly secrets: string
  readonly holds: string
  readonly holdOfAll: string
  readonly allLarge: string
  readonly allParts: string
  readonly schedules: string
  /** The schedules that each runner has in its code. */
  readonly declarations: string

  constructor(prefix: string) {
    this.prefix = prefix
    this.settings = `${prefix}settings`
    this.runners = `${prefix}runner/`
    this.waiting = `${prefix}waiting/`
    this.machines = `${prefix}machine/`
    this.locks = `${prefix}lock/`
    this.evicted = `${prefix}evicted/`
    this.unreachable = `${prefix}unreachable/`
    this.shards = `${prefix}shard/`
    this.states = `${prefix}state/`
    this.firstFields = `${prefix}fields/`
    this.types = `${prefix}type/`
    this.exposed = `${prefix}exposed/`
    this.runs = `${prefix}run/`
    this.sharedLists = `${prefix}completed/`
    this.runsAreListed = `${prefix}runs-are-listed`
    this.requestsOfWorkflows = `${prefix}request/${part(workflowTypes)}`
    this.allRequests = `${prefix}request/`
    this.allResults = `${prefix}result/`
    this.allStreams = `${prefix}stream/`
    this.discarded = `${prefix}discarded/`
    this.disks = `${prefix}disks`
    this.backupTrouble = `${prefix}backup-trouble`
    this.allEnded = `${prefix}ended/`
    this.allRemoved = `${prefix}removed/`
    this.retentions = `${prefix}retention/`
    this.sharedJournal = `${prefix}journal/`
    this.secrets = `${prefix}secret/`
    this.holds = `${prefix}hold/`
    this.holdOfAll = `${prefix}hold/all`
    this.allLarge = `${prefix}large/`
    this.allParts = `${prefix}part/`
    this.schedules = `${prefix}schedule/`
    this.declarations = `${prefix}declared/`
  }

  /** All that the owner of a shard watches. */
  shard(shard: string): string {
    return `${this.shards}${part(shard)}/`
  }

  inbox(shard: string): string {
    return `${this.shard(shard)}inbox/`
  }

  mailbox(address: Address): string {
    return `${this.inbox(shardOf(address))}${entityPart(address)}`
  }

  pending({ address, requestId }: Pick<Name, "address" | "requestId">): string {
    return this.mailbox(address) + idPart(requestId)
  }

  timers(shard: string): string {
    return `${this.shard(shard)}timer/`
  }

  timer({ address, requestId }: Name, deliverAt: number): string {
    return `${this.timers(shardOf(address))}${timePart(deliverAt)}/${idPart(requestId)}`
  }

  requestsOfType(entityType: string): string {
    return `${this.prefix}request/${part(entityType)}/`
  }

  requests(entity: Entity, tag?: string): string {
    return `${this.prefix}request/${entityPart(entity)}${tag === undefined ? "" : `${part(tag)}/`}`
  }

  keyed(entity: Entity, tag: string, key: string): string {
    return keyedAt(this.requests(entity), tag, key)
  }

  request({ address, key, requestId, tag }: Name): string {
    return key === undefined ? `${this.requests(address, tag)}#${idPart(requestId)}` : this.keyed(address, tag, key)
  }

  /** The replies to all requests of the process that has made this one. */
  repliesOfSender(requestId: string): string {
    return `${this.prefix}reply/${machineOf(requestId)}/`
  }

  replies(requestId: string): string {
    return this.repliesOfSender(requestId) + idPart(requestId)
  }

  allFinished(kind: Kind): string {
    return `${this.prefix}finished/${kind}/`
  }

  finished(kind: Kind, millis: number, id: string): string {
    return `${this.allFinished(kind)}${timePart(millis)}/${idPart(id)}`
  }

  /** Lists a finished run for its removal, by the name of its workflow. */
  ended(name: string, millis: number, requestId: string): string {
    return `${this.allEnded}${part(name)}/${timePart(millis)}/${idPart(requestId)}`
  }

  retention(name: string): string {
    return this.retentions + part(name)
  }

  secret(name: string): string {
    return this.secrets + part(name)
  }

  hold(name: string): string {
    return `${this.holds}workflow/${part(name)}`
  }

  schedule(name: string): string {
    return this.schedules + part(name)
  }

  state(entity: Entity): string {
    return `${this.states}${part(entity.entityType)}/${part(entity.entityId)}`
  }

  result(entity: Entity, key: string): string {
    return `${this.prefix}result/${entityPart(entity)}${part(key)}`
  }

  timerName(entity: Entity, name: string): string {
    return `${this.prefix}timer/${entityPart(entity)}${part(name)}`
  }

  run(status: string, { entityId, entityType }: Entity, startedMillis: number, list: string = this.runs): string {
    return `${list}${status}/${part(entityType)}/${timePart(startedMillis)}/${part(entityId)}`
  }

  /** The starts that wait for the key of a run. */
  startRequests(run: Entity): string {
    return `${this.prefix}start/${entityPart(run)}`
  }

  /** The one among them that replaces the run. */
  replacement(run: Entity): string {
    return `${this.startRequests(run)}replace`
  }

  /** The list of the runs with this label. */
  labelled(name: string, value: string): string {
    return `${this.prefix}label/${part(name)}/${part(value)}/`
  }

  /** The index of the streams of an actor. */
  output({ entityId, entityType }: Entity): string {
    return `${this.prefix}output/${part(entityType)}/${part(entityId)}`
  }

  /** The header of a large value. */
  large(run: Entity, hash: string): string {
    return this.allLarge + entityPart(run) + hash
  }

  parts(run: Entity, hash: string): string {
    return `${this.allParts}${entityPart(run)}${hash}/`
  }

  runLock(run: Entity): string {
    return this.keyed(run, "lock", "")
  }

  removed({ entityId, entityType }: Entity): string {
    return `${this.allRemoved}${part(entityType)}/${part(entityId)}`
  }

  limit(key: string): string {
    return `${this.prefix}limit/${part(key)}`
  }

  relayedRequests(receiver: string): string {
    return `${this.prefix}relay/request/${part(receiver)}`
  }

  relayedReplies(receiver: string): string {
    return `${this.prefix}relay/reply/${part(receiver)}`
  }

  credential(lease: number): string {
    return `${this.prefix}caller/${lease}`
  }

  connection(lease: number, challenge: string): string {
    return `${this.credential(lease)}/${part(challenge)}`
  }

  /** It is written with the lock of a shard, and deleted when the shard is handed over in order. */
  inUse(shard: string): string {
    return `${this.prefix}in-use/${part(shard)}`
  }

  suspect(requestId: string): string {
    return `${this.prefix}suspect/${idPart(requestId)}`
  }

  /** The messages of one handler, or the runs of one workflow, that have ended their processes. */
  convictions(handler: string): string {
    return `${this.prefix}suspect/${part(handler)}/`
  }

  notices(kind: NoticeKind): string {
    return `${this.prefix}notice/${kind}/`
  }

  notice(kind: NoticeKind, entity: Entity, id: string): string {
    return this.notices(kind) + entityPart(entity) + idPart(id)
  }
}

/** The same as `Layout.keyed`, below the result of `Layout.requests`. */
export const keyedAt = (requests: string, tag: string, key: string): string => `${requests}${part(tag)}/=${part(key)}`

export type NoticeKind = "blocked" | "slow"

/** The number of the process that has made an id. */
export const machineOf = (id: string): number => Number(BigInt.asUintN(10, BigInt(id) >> 12n))

export const shardOf = ({ shardId }: Address): string => `${shardId.group}:${shardId.id}`

/** The mailbox of a key in an inbox. */
export const mailboxOf = (key: string): string => key.slice(0, -width)

/** Each type of workflow is a lane of its own in an inbox, named as in the keys. All other types share the empty lane. */
export const laneOf = (mailbox: string): string => {
  const end = mailbox.lastIndexOf("/", mailbox.length - 2)
  const start = mailbox.lastIndexOf("/", end - 1) + 1
  return mailbox.startsWith("Workflow%2F", start) ? mailbox.slice(start, end + 1) : ""
}

/** The time in the key of a timer, or of a finished message. */
export const timeOf = (key: string): number => Number(key.slice(-2 * width - 1, -width - 1))

/** The id of the request at the end of a key. */
export const idOf = (key: string): string => String(BigInt.asIntN(64, BigInt(`0x${key.slice(-width)}`)))

/** The same key with another time. */
export const withTime = (key: string, millis: number): string =>
  key.slice(0, -2 * width - 1) + timePart(millis) + key.slice(-width - 1)

export const timePart = (millis: number): string =>
  String(Math.min(Math.max(Math.ceil(millis), 0), Number.MAX_SAFE_INTEGER)).padStart(width, "0")

export const idPart = (id: string): string => BigInt.asUintN(64, BigInt(id)).toString(16).padStart(width, "0")

/** A run needs about ten keys, one after the other. */
let last = { entityType: "", entityId: "", typePart: "", text: "//" }

const entityPart = ({ entityId, entityType }: Entity): string => {
  if (entityId === last.entityId && entityType === last.entityType) return last.text
  const typePart = entityType === last.entityType ? last.typePart : part(entityType)
  return (last = { entityType, entityId, typePart, text: `${typePart}/${part(entityId)}/` }).text
}

/** Most names and ids need no escape. */
const plain = /^[\w:.-]*$/

/** Different strings give different parts, and no part has a slash. */
export const part = (text: string): string =>
  plain.test(text) && text.length <= Limits.namePartLengthMax
    ? text
    : isHashed(text)
    ? `%%${createHash("sha256").update(text, "utf16le").digest("hex")}`
    : text.replaceAll("%", "%25").replaceAll("/", "%2F")

export const isHashed = (text: string): boolean => text.length > Limits.namePartLengthMax || !text.isWellFormed()

/** The inverse of `part`. A hash stays as it is. */
export const textOf = (part: string): string =>
  part.startsWith("%%") ? part : part.replace(/%25|%2F/g, (escape) => escape === "%25" ? "%" : "/")
