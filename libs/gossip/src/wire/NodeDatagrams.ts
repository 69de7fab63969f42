/** Datagrams over UDP. The last address of a host name is used while the name is looked up again. */
import { Monotonic } from "@dkv/base"
import { Address } from "@dkv/transport"
import { Cause, Clock, Effect, FiberSet } from "effect"
import type { Scope } from "effect"
import type * as Dgram from "node:dgram"
import * as Net from "node:net"
import * as Limits from "./Limits.ts"
import * as Names from "./Names.ts"
import type { Listener, Port } from "./Network.ts"
import * as NodeHosts from "./NodeHosts.ts"
import { remember } from "./Maps.ts"
import type { Warn } from "./Warn.ts"

interface Host {
  /** The one in use. After an error, it is the next of `ips`. */
  ip: string | undefined
  ips: ReadonlyArray<string>
  /** Infinite during a look-up. */
  untilMillis: number
  readonly waiting: Array<() => void>
}

/** Serves a bound socket, and returns the function that sends. */
export const make: (
  socket: Dgram.Socket,
  listener: Listener,
  warn: Warn
) => Effect.Effect<Port["send"], never, Scope.Scope> = Effect.fnUntraced(function*(socket, listener, warn) {
  const clock = yield* Clock.Clock
  const run = yield* FiberSet.makeRuntime()
  const own = socket.address().address
  const hosts = new Map<string, Host>()
  let waitingCount = 0
  let isOpen = true
  yield* Effect.addFinalizer(() => Effect.sync(() => isOpen = false))
  socket.on("message", (bytes, { address, port }) => {
    try {
      listener.onDatagram(Address.format({ host: address.replace(/^::ffff:(?=\d+\.)/, ""), port }), bytes)
    } catch (defect) {
      // An exception would end the process, which may also be a Raft member.
      warn(`A gossip packet from ${address} caused a defect: ${Cause.pretty(Cause.die(defect))}`)
    }
  })

  const lookUp = (name: string, host: Host) =>
    NodeHosts.resolve(name, listener.isLoopbackOnly).pipe(
      Effect.match({
        onFailure: ({ message }) => warn(message),
        onSuccess: (ips) => {
          host.ips = ips.map((ip) => own === "::" && Net.isIPv4(ip) ? `::ffff:${ip}` : ip).filter((ip) =>
            Net.isIP(ip) === Net.isIP(own)
          )
          host.ip = host.ips.find((ip) => ip === host.ip) ?? host.ips[0]
          if (host.ip === undefined) warn(`Gossip on ${own} cannot reach ${name}: use one IP version for all members`)
        }
      }),
      Effect.map(() => {
        host.untilMillis = Monotonic.millis(clock) + Limits.hostMillis
        waitingCount -= host.waiting.length
        for (const transmit of host.waiting.splice(0)) transmit()
      })
    )

  return (address, bytes) => {
    const target = Names.target(address)
    if (target === undefined) return warn(Names.notAnAddress(address))
    const host = hosts.get(target.host) ?? { ip: undefined, ips: [], untilMillis: -Infinity, waiting: [] }
    if (host.untilMillis < Monotonic.millis(clock)) {
      host.untilMillis = Infinity
      remember(hosts, target.host, host, Limits.contactsMax)
      run(lookUp(target.host, host))
    }
    const transmit = () => {
      const { ip } = host
      if (!isOpen || ip === undefined || socket.getSendQueueCount() >= Limits.waitingDatagramsMax) return
      socket.send(bytes, target.port, ip, (error) => {
        if (error === null) return
        host.ip = host.ips[(host.ips.indexOf(ip) + 1) % host.ips.length]
        warn(`A gossip packet to ${address} was not sent (${error.message}): check the route from ${own}`)
      })
    }
    if (host.ip !== undefined) transmit()
    else if (host.untilMillis === Infinity && waitingCount < Limits.waitingDatagramsMax) {
      waitingCount++
      host.waiting.push(transmit)
    }
  }
})
