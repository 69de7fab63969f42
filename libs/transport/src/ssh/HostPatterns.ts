/**
 * The places where a key of `authorized_keys` counts: the value of its option `from`. It has addresses, networks, host names,
 * and patterns with `*` and `?`, separated by commas (sshd(8), "from"; ssh_config(5), "PATTERNS"). `!` excludes what follows.
 */
import { Option, Result } from "effect"
import { IpInterface, IpNetwork, NetAddress } from "effect/net"

/** The other side of a connection. */
export interface Place {
  readonly address: string
  /** The name that was dialled, if this side has dialled. */
  readonly host?: string | undefined
  /** The addresses of the host names in `from`, none for a name that could not be resolved. */
  readonly names: ReadonlyMap<string, ReadonlyArray<string>>
}

export interface HostPattern {
  readonly isNegated: boolean
  /** The host name whose addresses are needed. */
  readonly name: string | undefined
  readonly matches: (place: Place) => boolean
}

/** Returns the patterns, or the first one that cannot be used. */
export const parse = (value: string): Result.Result<ReadonlyArray<HostPattern>, string> =>
  Result.all(
    value.split(",").map((each) => each.trim()).filter((each) => each !== "").map((each) =>
      Result.fromNullishOr(parseOne(each), () => each)
    )
  )

/** Whether the patterns include a place. One that excludes it counts more than all others. */
export const include = (patterns: ReadonlyArray<HostPattern>, place: Place): boolean => {
  const matching = patterns.filter((pattern) => pattern.matches(place))
  return matching.length > 0 && !matching.some(({ isNegated }) => isNegated)
}

const parseOne = (whole: string): HostPattern | undefined => {
  const isNegated = whole.startsWith("!")
  const text = whole.slice(isNegated ? 1 : 0).toLowerCase()
  const network = networkOf(text)
  if (network !== undefined) {
    const matches = ({ address }: Place) => {
      const found = addressOf(address)
      return found !== undefined && IpNetwork.contains(network, found)
    }
    return { isNegated, name: undefined, matches }
  }
  if (/[*?]/.test(text)) return wildcard(text, isNegated)
  return isName(text) ? { isNegated, name: text, matches: (place) => isNamed(text, isNegated, place) } : undefined
}

/** The system would read a name that ends in a number as an address: `10.1` as 10.0.0.1. */
const isName = (text: string): boolean =>
  /^[\p{L}\d_-]+(?:\.[\p{L}\d_-]+)*$/u.test(text) && !/(?:^|\.)(?:\d+|0x[\da-f]*)$/.test(text)

const wildcard = (text: string, isNegated: boolean): HostPattern | undefined => {
  const isOfNames = !text.includes(":") && /[a-z]/.test(text)
  // An accepted connection has no name, so a pattern of names would not exclude it.
  if (text.includes("/") || (isNegated && isOfNames)) return undefined
  const literal = text.replaceAll(/[.+^${}()|[\]\\]/g, "\\$&")
  const expression = new RegExp(`^${literal.replaceAll("*", ".*").replaceAll("?", ".")}$`)
  const matches = ({ address, host }: Place) =>
    expression.test(plain(address)) || (host !== undefined && expression.test(host.toLowerCase()))
  return { isNegated, name: undefined, matches }
}

/** A name that cannot be resolved counts as excluded, and not as included. In both cases the key does not count. */
const isNamed = (name: string, isNegated: boolean, { address, host, names }: Place): boolean => {
  if (host?.toLowerCase() === name) return true
  const addresses = names.get(name) ?? []
  return addresses.length === 0 ? isNegated : addresses.some((each) => plain(each) === plain(address))
}

/** An IPv4 address that arrives on an IPv6 socket counts as IPv4. The zone of a local address does not count. */
const addressOf = (text: string): NetAddress.IpAddress | undefined =>
  valueOf(Result.map(NetAddress.ipFromString(text.replace(/%.*$/, "")), (address) => NetAddress.toCanonical(address)))

const plain = (text: string): string => {
  const address = addressOf(text)
  return address === undefined ? text : NetAddress.formatIp(address)
}

/** A single address is a network of one. */
const networkOf = (text: string): IpNetwork.IpNetwork | undefined =>
  valueOf(Result.flatMap(IpInterface.fromString(text), ({ address, prefixLength }) => {
    const canonical = NetAddress.toCanonical(address)
    return IpNetwork.fromAddress(canonical, prefixLength - NetAddress.width(address) + NetAddress.width(canonical))
  }))

const valueOf = <A>(result: Result.Result<A, unknown>): A | undefined =>
  Option.getOrUndefined(Result.getSuccess(result))

/** The addresses that usually belong to one operator: an IPv4 address, or the first 64 bits of an IPv6 address. */
export const groupOf = (text: string): string => {
  const address = addressOf(text)
  if (address === undefined) return text
  return IpNetwork.format(IpNetwork.fromAddressUnsafe(address, Math.min(64, NetAddress.width(address))))
}
