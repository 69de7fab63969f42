/**
 * Layout of a configuration: the payload of configuration entries, and part of raft's metadata in the state.
 *
 * Version 1 has no settings, and gets the defaults. Version 3 has the cluster's level at the end. It is written only
 * above the lowest level, because older programs cannot read it. Version 4 has the names of removed members after
 * the level. It is written only if there are some.
 */
import type { DeadMembers, Settings } from "../core/ClusterSettings.ts"
import * as ClusterSettings from "../core/ClusterSettings.ts"
import * as ClusterLevel from "../core/ClusterLevel.ts"
import type { Configuration, Member } from "../core/Configuration.ts"
import type { MemberId } from "../core/Entry.ts"
import { Malformed, Reader, Writer } from "./Bytes.ts"

const version = 4
const levelVersion = 3
const lowestLevelVersion = 2
const autoPromote = 1
const witness = 2
const leaderLeases = 1
const usersOnly = 2
const deadMembers: ReadonlyArray<DeadMembers> = ["off", "warn", "replace"]

/** A configuration never changes, and every applied batch includes it, so it is encoded once. */
const written = new WeakMap<Configuration, Uint8Array>()

export const write = (writer: Writer, configuration: Configuration): Writer => {
  let bytes = written.get(configuration)
  if (bytes === undefined) written.set(configuration, bytes = bytesOf(configuration))
  return writer.raw(bytes)
}

const bytesOf = (configuration: Configuration): Uint8Array => {
  const writer = new Writer(256)
  const level = ClusterLevel.of(configuration)
  const hasLevel = level > ClusterLevel.lowest
  const { removed = [] } = configuration
  const chosen = !hasLevel ? lowestLevelVersion : removed.length === 0 ? levelVersion : version
  writer.uint8(chosen).uint32(configuration.members.length)
  for (const member of configuration.members) {
    writer.memberId(member.id).string(member.name).string(member.peerAddress).string(member.clientAddress)
    writer.uint8((member.autoPromote ? autoPromote : 0) | (member.witness ? witness : 0)).int32(member.priority)
    writer.memberId(member.replaces ?? "")
  }
  writeIds(writer, configuration.voters)
  writeIds(writer, configuration.outgoing)
  const { settings } = configuration
  writer.uint8((settings.leaderLeases ? leaderLeases : 0) | (settings.usersOnly === true ? usersOnly : 0))
  writer.uint8(deadMembers.indexOf(settings.deadMembers))
  writer.uint64(settings.deadMemberMillis)
  if (hasLevel) writer.uint32(level)
  if (chosen > levelVersion) {
    writer.uint32(removed.length)
    for (const name of removed) writer.string(name)
  }
  return writer.finish()
}

export const read = (reader: Reader): Configuration => {
  const found = reader.uint8()
  if (found === 0 || found > version) {
    throw new Malformed(`configuration of version ${found}; this program knows version ${version}`)
  }
  const members: Array<Member> = []
  for (let left = reader.count(33); left > 0; left--) {
    const id = reader.memberId()
    const name = reader.string()
    const peerAddress = reader.string()
    const clientAddress = reader.string()
    const flags = reader.uint8()
    const priority = reader.int32()
    const replaces = reader.memberId()
    members.push({
      id,
      name,
      peerAddress,
      clientAddress,
      autoPromote: (flags & autoPromote) !== 0,
      witness: (flags & witness) !== 0,
      priority,
      ...(replaces === "" ? {} : { replaces })
    })
  }
  const voters = readIds(reader)
  const outgoing = readIds(reader)
  const settings = found === 1 ? ClusterSettings.defaults : readSettings(reader)
  return {
    members,
    voters,
    outgoing,
    settings,
    ...found >= levelVersion && { level: readLevel(reader) },
    ...found > levelVersion && { removed: Array.from({ length: reader.count(4) }, () => reader.string()) }
  }
}

export const encode = (configuration: Configuration): Uint8Array => write(new Writer(), configuration).finish()

/** Throws `Malformed`. */
export const decode = (bytes: Uint8Array): Configuration => {
  const reader = new Reader(bytes)
  const configuration = read(reader)
  reader.end()
  return configuration
}

const readLevel = (reader: Reader): number => {
  const level = reader.uint32()
  if (level > ClusterLevel.known) {
    throw new Malformed(`the cluster has level ${level}; this program knows levels up to ${ClusterLevel.known}`)
  }
  return level
}

const readSettings = (reader: Reader): Settings => {
  const flags = reader.uint8()
  const policy = deadMembers[reader.uint8()]
  if (policy === undefined) throw new Malformed("an unknown policy on dead members")
  return {
    leaderLeases: (flags & leaderLeases) !== 0,
    deadMembers: policy,
    deadMemberMillis: reader.uint64(),
    ...(flags & usersOnly) !== 0 && { usersOnly: true }
  }
}

const writeIds = (writer: Writer, ids: ReadonlyArray<MemberId>): void => {
  writer.uint32(ids.length)
  for (const id of ids) writer.memberId(id)
}

const readIds = (reader: Reader): ReadonlyArray<MemberId> => {
  const ids: Array<MemberId> = []
  for (let left = reader.count(8); left > 0; left--) ids.push(reader.memberId())
  return ids
}
