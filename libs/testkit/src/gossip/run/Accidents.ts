/** Faults of the network, and of the machines of honest members. */
import type { Accident } from "./Findings.ts"
import type { Node } from "./Node.ts"
import { aheadMillisMax } from "./Oracle.ts"
import type { Scene } from "./Scene.ts"

/** `addresses` include those of dishonest members. */
export const strike = (scene: Scene, kind: Accident, node: Node, addresses: ReadonlyArray<string>): void => {
  const { findings, network, prng, world } = scene
  const { machine } = node.running!
  const millis = Math.round(prng.chance(0.5) ? prng.between(50, 2000) : prng.between(2000, 25_000))
  const later = (undo: () => void): void => void world.after(millis, () => scene.isHealed || undo())
  const note = (detail = node.name): void => findings.fault(kind, `${detail} for ${millis} ms`)
  const crash = (): void => {
    if (scene.isHealed || node.running?.machine !== machine) return
    note()
    node.crash()
    later(() => node.start())
  }
  switch (kind) {
    case "loss":
    case "duplication":
      network[kind] = prng.pick([0.01, 0.05, 0.2, 0.5])
      note(String(network[kind]))
      return later(() => network[kind] = 0)
    case "partition":
    case "one-way cut": {
      const rest = prng.shuffled(addresses)
      const side = rest.splice(0, 1 + prng.below(rest.length - 1))
      network.cut(side, rest)
      if (kind === "partition") network.cut(rest, side)
      note(side.join(" "))
      return later(() => network.heal())
    }
    case "crash":
      return crash()
    case "crash before a sync":
      node.drive.onWritten = () => void world.after(0, crash)
      return
    case "leave":
      note()
      return node.leave(() => scene.isHealed ? node.start() : later(() => node.start()))
    case "pause":
      note()
      machine.pause()
      return later(() => machine.resume())
    case "slow storage":
      note()
      node.drive.slowdown = prng.pick([20, 200])
      return later(() => node.drive.slowdown = 1)
    case "clock less than 10 s wrong":
      node.setClock(prng.pick([-1, 1]) * prng.below(aheadMillisMax))
      return findings.fault(kind, `${node.name} by ${node.wrongMillis} ms`)
    case "clock far wrong":
      node.setClock(prng.pick([-86_400_000, -300_000, -15_000, 12_000, 15_000, 86_400_000]))
      note(`${node.name} by ${node.wrongMillis} ms`)
      return later(() => node.setClock(0))
  }
}

/** Ends all accidents. Wrong clocks stay wrong. */
export const heal = (scene: Scene, nodes: ReadonlyArray<Node>): void => {
  const { findings, network } = scene
  findings.say("healing")
  scene.isHealed = true
  network.heal()
  network.loss = network.duplication = 0
  for (const node of nodes) {
    node.drive.slowdown = 1
    node.running?.machine.resume()
    node.start()
  }
}
