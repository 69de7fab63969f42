/**
 * Faults that follow an event, for the turbulent runs of `Options`: leaders that fail after their election or still
 * believe that they lead, voters that restart after their vote, and cuts between the halves of a joint configuration.
 */
import type { MemberId, Term } from "@dkv/raft"
import { name } from "../Names.ts"
import type { FollowUp } from "../cluster/Options.ts"
import type { Prng } from "@dkv/world/Prng"
import { pairs } from "./Scene.ts"
import type { Scene } from "./Scene.ts"
import type { SimMember } from "../cluster/SimMember.ts"

/** Mean time between two replacements of voters. */
const swapMillis = 1000

/** The largest delay of messages to a leader. The delay grows to it in steps. */
const lagMillis = 1000
const lagStepMillis = 20

/** Mean time between the ends of two delays that start together. */
const clogMillis = 20

/**
 * Times for faults that end a leadership: how long a leader is sometimes left alone, how long it receives no messages,
 * when a failed leader returns at the latest, and when the fault is repeated if the leader has kept its role.
 */
const restMillis = 1000
const deafMillis = 300
const backMillis = 2000
const againMillis = { topple: 1000, freeze: 3000, revote: 5000 }

/**
 * Times for a leader whose last entries reach only one member: how long they can reach it, how long clients wait
 * before, and the slowest sync of that member's disk. An election takes less.
 */
const lastWordsMillis = 120
const breathMillis = 500
const slowestMillis = 1200

/** Starts the faults of one kind. With a mean of `Infinity` there are none. */
export const begin = <Services>(scene: Scene<Services>, kind: FollowUp, prng: Prng, meanMillis: number): void => {
  if (meanMillis === Infinity) return
  if (kind === "reform") return splitHalves(scene, prng, meanMillis)
  if (kind === "seesaw") return tilt(scene, prng, meanMillis)
  unseatLeaders(scene, kind, prng, meanMillis)
  if (kind === "revote") restartVoters(scene, prng)
  if (kind === "freeze") clogDeposed(scene, prng)
}

type Unseating = Exclude<FollowUp, "reform" | "seesaw">

/** Makes each leader fail soon after its election. Former leaders return in random order. A majority always stays. */
const unseatLeaders = <Services>(scene: Scene<Services>, kind: Unseating, prng: Prng, meanMillis: number): void => {
  const { cluster } = scene
  const fallen: Array<() => void> = []
  const unseat = (leader: SimMember<Services>, term: Term): void => {
    if (scene.isOver || cluster.watch.termLed !== term) return
    if (leader.isUp) scene.hit(kind)
    cluster.say(`fault ${kind} ${name(leader.id)}`)
    const most = Math.floor((cluster.members.length - 1) / 2)
    while (fallen.length >= most) fallen.splice(prng.below(fallen.length), 1)[0]!()
    fallen.push(end(scene, kind, leader, prng))
    // It may still lead.
    cluster.world.after(againMillis[kind], () => unseat(leader, term))
  }
  cluster.onLeader = (leader, term) => {
    // Sometimes a leader has enough time to commit entries.
    const millis = prng.exponential(prng.chance(0.1) ? restMillis : meanMillis)
    cluster.world.after(millis, () => unseat(leader, term))
  }
}

/** Ends a leadership. The returned function brings the former leader back. */
const end = <Services>(
  scene: Scene<Services>,
  kind: Unseating,
  leader: SimMember<Services>,
  prng: Prng
): () => void => {
  switch (kind) {
    case "topple":
      return topple(scene, leader, prng)
    case "freeze":
      return freeze(scene, leader, prng)
    case "revote":
      if (prng.chance(0.5)) scene.restart([leader], prng)
      else forsake(scene, leader, prng)
      return () => {}
  }
}

/** Cuts the leader off or stops it. The returned function brings it back. */
const topple = <Services>(scene: Scene<Services>, leader: SimMember<Services>, prng: Prng): () => void => {
  if (prng.chance(0.6)) {
    const { members, network } = scene.cluster
    const cuts = pairs([leader.id], members.map(({ id }) => id).filter((id) => id !== leader.id))
    for (const [from, to] of cuts) network.cut(from, to)
    return backInTime(scene, () => {
      for (const [from, to] of cuts) network.heal(from, to)
    })
  }
  if (prng.chance(0.5)) leader.crash()
  else leader.kill()
  return backInTime(scene, () => leader.boot())
}

/**
 * Lets the leader believe that it still leads: it is paused, hands leadership over and receives no messages
 * (`clogDeposed`), or receives only old messages. The returned function brings it back.
 */
const freeze = <Services>(scene: Scene<Services>, leader: SimMember<Services>, prng: Prng): () => void => {
  const roll = prng.next()
  if (roll < 0.2) {
    leader.machine?.pause()
    return backInTime(scene, () => leader.machine?.resume())
  }
  if (roll < 0.7) scene.cluster.operator.handOver(leader)
  else lagBehind(scene, leader.id)
  return () => {}
}

/**
 * Delays the messages to a leader more and more, but without a gap that it would notice. Then its own messages are cut,
 * while it still receives old replies.
 */
const lagBehind = <Services>(scene: Scene<Services>, leader: MemberId): void => {
  const { members, network, world } = scene.cluster
  const others = members.map(({ id }) => id).filter((id) => id !== leader)
  const grow = (millis: number): void => {
    if (scene.isOver) return
    for (const id of others) network.lag(id, leader, millis)
    if (millis < lagMillis) return void world.after(lagStepMillis, () => grow(millis + lagStepMillis / 2))
    scene.cutFor(others.map((id) => [leader, id] as const), (heal) => world.after(backMillis, heal))
    world.after(backMillis, () => {
      if (scene.isOver) return
      for (const id of others) network.lag(id, leader, 0)
    })
  }
  grow(0)
}

/**
 * Holds back the messages to a leader that has asked another member to take over. When they arrive, the oldest come
 * first, so the leader does not know whether the transfer has happened. Often one member still reaches the leader and no
 * other member, so that it goes on following it.
 */
const clogDeposed = <Services>(scene: Scene<Services>, prng: Prng): void => {
  const { members, network, watch, world } = scene.cluster
  watch.onHandOver = (leader, successor) => {
    if (scene.isOver) return
    const millis = deafMillis + prng.exponential(deafMillis)
    const others = members.map(({ id }) => id).filter((id) => id !== leader)
    const loyal = prng.chance(0.7) ? prng.pick(others.filter((id) => id !== successor)) : undefined
    for (const id of others) if (id !== loyal) network.clog(id, leader, millis + prng.exponential(clogMillis))
    if (loyal === undefined) return
    scene.cutFor(pairs([loyal], others.filter((id) => id !== loyal)), (heal) => world.after(millis, heal))
  }
}

/**
 * Cuts one member off from the leader while there are no writes, so that it misses nothing. Later cuts the leader off
 * from all others and restarts them at the same moment, so that they know of no leader.
 */
const forsake = <Services>(scene: Scene<Services>, leader: SimMember<Services>, prng: Prng): void => {
  const { clients, members, world } = scene.cluster
  const [deaf, ...others] = prng.shuffled(members.filter((member) => member !== leader))
  if (deaf === undefined) return
  const aloneMillis = prng.exponential(scene.electionTimeoutMillis) + scene.electionTimeoutMillis
  for (const client of clients) client.pause()
  scene.cutFor(pairs([leader.id], [deaf.id]), (heal) => world.after(aloneMillis + backMillis, heal))
  world.after(aloneMillis, () => {
    for (const client of clients) client.resume()
    if (scene.isOver) return
    scene.cutFor(pairs([leader.id], others.map(({ id }) => id)), (heal) => world.after(backMillis, heal))
    scene.restart(others, prng)
  })
}

/**
 * Lets some candidates reach only one voter, and restarts that voter right after its vote. The others elect a leader in
 * the same term, and ask this voter for the same vote.
 */
const restartVoters = <Services>(scene: Scene<Services>, prng: Prng): void => {
  const { cluster } = scene
  const { watch } = cluster
  const asked = new Map<MemberId, MemberId>()
  watch.onStand = (candidate) => {
    if (scene.isOver || prng.chance(0.5)) return
    const [voter, ...deaf] = prng.shuffled(cluster.members.map(({ id }) => id).filter((id) => id !== candidate))
    if (voter === undefined) return
    asked.set(voter, candidate)
    scene.cutFor(pairs([candidate], deaf), (heal) => cluster.world.after(prng.exponential(backMillis), heal))
  }
  watch.onVote = (from, to) => {
    if (scene.isOver || asked.get(from) !== to) return
    asked.delete(from)
    cluster.say(`${name(from)} starts again`)
    scene.cutFor(pairs([to], [from]), (heal) => cluster.world.after(prng.exponential(backMillis), heal))
    // The restart waits until the current step has ended.
    cluster.world.after(0, () => scene.isOver || scene.restart(cluster.members.filter(({ id }) => id === from), prng))
  }
}

/**
 * Replaces voters one by one. Soon after the start of a joint configuration, a cut separates new and old voters, each
 * with half of the voters that stay.
 */
const splitHalves = <Services>(scene: Scene<Services>, prng: Prng, meanMillis: number): void => {
  const { cluster } = scene
  const { world } = cluster
  const swap = (): void => {
    if (scene.isOver) return
    cluster.operator.swap()
    world.after(prng.exponential(swapMillis), swap)
  }
  world.after(prng.exponential(swapMillis), swap)
  cluster.onJoint = ({ outgoing, voters }, leader) => {
    if (scene.isOver || prng.chance(0.3)) return
    const staying = prng.shuffled(voters.filter((id) => outgoing.includes(id)))
    // Often only the new voters' side has the leader, and knows of the joint configuration.
    if (prng.chance(0.7)) staying.sort((one, other) => Number(other === leader) - Number(one === leader))
    const half = Math.floor(staying.length / 2)
    const coming = [...voters.filter((id) => !outgoing.includes(id)), ...staying.slice(0, half)]
    const going = [...outgoing.filter((id) => !voters.includes(id)), ...staying.slice(half)]
    world.after(prng.exponential(meanMillis), () => {
      if (scene.isOver) return
      cluster.say(`fault reform ${coming.map(name).join(" ")} from ${going.map(name).join(" ")}`)
      const isCut = scene.cutFor(pairs(coming, going), (heal) => world.after(prng.exponential(backMillis), heal))
      if (isCut) scene.hit("reform")
      // Then both sides have to elect a leader.
      if (prng.chance(0.7)) scene.restart(cluster.members.filter(({ id }) => id === leader), prng)
    })
  }
}

/**
 * Lets the entries of a leader reach only one other member, often the former leader. Then both are cut off, and the
 * others elect the next leader. Most of the time, every third leader reaches all members first. So an entry that was
 * replaced in the log of its first leader may still be committed.
 *
 * Sometimes the last entries of a leader reach a member with a slow disk, which gets the messages of candidates and of
 * the next leader later. Then entries are replaced there while they are still being written, and the term has already
 * changed.
 */
const tilt = <Services>(scene: Scene<Services>, prng: Prng, meanMillis: number): void => {
  const { cluster } = scene
  const { network, watch, world } = cluster
  let cuts: Array<readonly [MemberId, MemberId]> = []
  let slow: SimMember<Services> | undefined
  let turn = 0
  let last: MemberId | undefined
  const cut = (more: ReadonlyArray<readonly [MemberId, MemberId]>) => {
    for (const [from, to] of more) network.cut(from, to)
    cuts.push(...more)
  }
  watch.onStand = (candidate) => {
    const deaf = slow?.id
    if (scene.isOver || deaf === undefined) return
    // The delay starts after the vote request.
    world.after(1, () => network.clog(candidate, deaf, prng.between(0, slowestMillis)))
  }
  cluster.onLeader = ({ id: leader }, term) => {
    if (scene.isOver) return
    for (const [from, to] of cuts) network.heal(from, to)
    cuts = []
    const before = slow
    slow = undefined
    world.after(slowestMillis, () => before?.disk?.speedUp())
    const others = cluster.members.map(({ id }) => id).filter((id) => id !== leader)
    const ear = last !== undefined && last !== leader && prng.chance(0.7) ? last : prng.pick(others)
    const rest = others.filter((id) => id !== ear)
    const isSlow = prng.chance(0.3)
    const isHeard = isSlow || prng.chance(turn++ % 3 === 2 ? 0.8 : 0.2)
    if (!isHeard) cut(pairs([leader, ear], rest))
    last = leader
    const fall = () => {
      if (!scene.isOver && watch.termLed === term) cut(pairs([leader], others))
    }
    world.after(prng.exponential(isHeard ? restMillis : meanMillis), () => {
      if (scene.isOver || watch.termLed !== term) return
      scene.hit("seesaw")
      cluster.say(`fault seesaw ${name(leader)} ${name(ear)}`)
      if (!isSlow) return fall()
      // After the pause, all clients write at the same time.
      for (const client of cluster.clients) client.pause()
      world.after(breathMillis, () => {
        for (const client of cluster.clients) client.resume()
        if (scene.isOver || watch.termLed !== term) return
        cut(pairs([leader], rest))
        slow = cluster.members.find(({ id }) => id === ear)
        slow?.disk?.slow(prng.between(slowestMillis / 4, slowestMillis), world.now)
        world.after(prng.between(lastWordsMillis / 3, lastWordsMillis), fall)
      })
    })
  }
}

/** Returns `back` as a function that runs at most once. It also runs by itself after `backMillis`. */
const backInTime = <Services>(scene: Scene<Services>, back: () => void): () => void => {
  let isDone = false
  const giveBack = () => {
    if (!isDone && !scene.isOver) back()
    isDone = true
  }
  scene.cluster.world.after(backMillis, giveBack)
  return giveBack
}
