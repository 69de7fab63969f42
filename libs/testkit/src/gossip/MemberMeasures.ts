/** Measures the failure detector in simulated time. The results depend only on the options. */
import type { Wire } from "@dkv/gossip"
import { Effect } from "effect"
import { type NodeOptions, SimMembers } from "./SimMembers.ts"

export interface Options {
  /** The default is 1. */
  readonly seed?: number
  /** The default is 100. */
  readonly nodes?: number
}

/** Mean times from a crash. */
export interface Detection {
  readonly firstSuspicionMillis: number
  /** Until the first node has declared it dead, and until all have. */
  readonly firstDeadMillis: number
  readonly allDeadMillis: number
}

export interface FalseDeaths {
  readonly nodeHours: number
  /** How often any node has suspected a live one, or declared it dead. */
  readonly suspicions: number
  readonly deaths: number
  /** Without a death, the true rate is below `3 / nodeHours` with 95 % confidence. */
  readonly perNodeHour: number
}

/** Kills one node after the other at 1 % loss, and starts each again. */
export const detection = (
  { crashes = 20, nodes = 100, seed = 1 }: Options & { readonly crashes?: number } = {}
): Detection => {
  const cluster = new SimMembers(seed, { loss: 0.01 })
  const { changes, world } = cluster
  const mean = { firstSuspicionMillis: 0, firstDeadMillis: 0, allDeadMillis: 0 }
  cluster.grow(nodes)
  for (let crash = 0; crash < crashes; crash++) {
    cluster.advance(world.prng.between(3000, 4000))
    const { address, machine, name } = world.prng.pick(cluster.nodes.slice(1))
    const start = world.now
    changes.length = 0
    machine.kill()
    cluster.settle(120_000)
    const times = (state: string) =>
      changes.filter((change) => change.name === name && change.state === state).map(({ atMillis }) => atMillis - start)
    mean.firstSuspicionMillis += Math.min(...times("suspect")) / crashes
    mean.firstDeadMillis += Math.min(...times("dead")) / crashes
    mean.allDeadMillis += Math.max(...times("dead")) / crashes
    cluster.grow(1, { name, address })
  }
  return mean
}

/** Runs healthy nodes, by default at 5 % loss. Unless `isSealed`, packets skip the cipher, which takes most of the time. */
export const falseDeaths = (
  options: Options & { readonly nodeHours?: number; readonly loss?: number; readonly isSealed?: boolean } = {}
): FalseDeaths => {
  const { isSealed = false, loss = 0.05, nodeHours = 300, nodes = 100, seed = 1 } = options
  const cluster = new SimMembers(seed, { loss })
  cluster.grow(nodes, isSealed ? {} : plainPackets(cluster))
  cluster.advance(nodeHours / nodes * 3_600_000)
  const count = (state: string) => cluster.changes.filter((change) => change.state === state).length
  return { nodeHours, suspicions: count("suspect"), deaths: count("dead"), perNodeHour: count("dead") / nodeHours }
}

/** The bytes per second that an idle node sends and receives, with IP and UDP headers, from 30 s after the start. */
export const idleBytesPerSecond = (
  { nodes = 100, seconds = 120, seed = 1 }: Options & { readonly seconds?: number } = {}
): number => {
  const cluster = new SimMembers(seed, { loss: 0.01 })
  const total = () =>
    cluster.nodes.map(({ address }) => cluster.network.traffic(address))
      .reduce((sum, { receivedBytes, sentBytes }) => sum + sentBytes + receivedBytes, 0)
  cluster.grow(nodes)
  cluster.advance(30_000)
  const before = total()
  cluster.advance(1000 * seconds)
  return (total() - before) / nodes / seconds
}

/** Packets with the loss and the delay of the network, for nodes that never stop. */
const plainPackets = ({ network, world }: SimMembers): NodeOptions => {
  const handlers = new Map<string, (from: Wire.Peer, payload: Uint8Array) => void>()
  return {
    wrap: (wire) => ({
      ...wire,
      onPacket: (_topic, handle) => Effect.sync(() => void handlers.set(wire.self.address, handle)),
      send: (address, _topic, payload) => {
        if (world.prng.chance(network.loss)) return
        world.after(network.delayMillis(wire.self.address, address), () => handlers.get(address)?.(wire.self, payload))
      }
    })
  }
}
