/** IP addresses: those of a host name, and the one that a member advertises. */
import { Address } from "@dkv/transport"
import { Effect, Result } from "effect"
import * as Net from "node:net"
import * as Limits from "./Limits.ts"
import * as Names from "./Names.ts"
import * as NodeLookups from "./NodeLookups.ts"
import { WireError } from "./Wire.ts"

const loopback = new Net.BlockList()
loopback.addSubnet("127.0.0.0", 8)
loopback.addAddress("::1", "ipv6")

export const isLoopback = (ip: string): boolean => loopback.check(ip, Net.isIPv6(ip) ? "ipv6" : "ipv4")

export const isWildcard = (host: string): boolean => /^[0.:]*$/.test(host)

/** At least one IP address, IPv4 first. The rule about loopback is checked on the result, whatever the name is. */
export const resolve: (
  host: string,
  isLoopbackOnly: boolean,
  waitMillis?: number
) => Effect.Effect<ReadonlyArray<string>, WireError> = Effect.fnUntraced(
  function*(host, isLoopbackOnly, waitMillis = Limits.lookupMillisMax) {
    const all = Net.isIP(host) !== 0 ? [host] : yield* NodeLookups.system.addressesOf(host, waitMillis)
    const allowed = all.filter((ip) => !isLoopbackOnly || isLoopback(ip))
    if (allowed.length > 0) return allowed
    return yield* new WireError({
      message:
        `${host} is not a loopback address, and gossip has no key ring: give all members the same key ring, or use 127.0.0.1`
    })
  }
)

const onlyIpv4 = "Gossip listens only on IPv4, and its address for others is IPv6: listen on [::]:PORT"

/** The address for other members. Port 0 stands for the port that is bound. `own` are the IP addresses of the machine. */
export const advertised = (
  host: string,
  advertise: string | undefined,
  own: () => ReadonlyArray<string>
): Result.Result<Address.HostPort, string> => {
  if (advertise !== undefined) {
    const given = Net.isIPv6(advertise)
      ? { host: advertise, port: 0 }
      : Address.parse(advertise) ?? Address.parse(`${advertise}:0`)
    if (given === undefined || Names.target(Address.format({ ...given, port: 1 })) === undefined) {
      return Result.fail(Names.notAnAddress(advertise))
    }
    if (host === "0.0.0.0" && Net.isIPv6(given.host) && !isWildcard(given.host)) return Result.fail(onlyIpv4)
    return isWildcard(given.host)
      ? Result.fail(`Other members cannot reach ${advertise}: advertise one address or the name of this machine`)
      : Result.succeed(given)
  }
  if (!isWildcard(host)) return Result.succeed({ host, port: 0 })
  const usable = own().filter((ip) => !isLoopback(ip) && !/^(169\.254\.|fe80:)/.test(ip))
  const choices = Net.isIPv4(host) || usable.some(Net.isIPv4) ? usable.filter(Net.isIPv4) : usable
  if (choices.length === 0 && usable.length > 0) return Result.fail(onlyIpv4)
  return choices.length === 1 ? Result.succeed({ host: choices[0]!, port: 0 }) : Result.fail(
    `Gossip listens on all interfaces, and cannot choose its address (found: ${choices.join(", ") || "none"}): ` +
      "listen on one address, or give the address to advertise"
  )
}
