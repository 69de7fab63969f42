/** The addresses on which a member listens. Members and clients share a port if they have the same address. */
import { Address } from "@dkv/protocol"
import { Result } from "effect"
import { wrong } from "./GivenSettings.ts"
import type { Given, MemberConfigError } from "./GivenSettings.ts"
import * as Limits from "../Limits.ts"

export const defaultPeerPort = 2380
export const defaultClientPort = 3000

export interface ListenConfig {
  readonly listenPeerAddress: string
  readonly listenClientAddress: string
  readonly moreClientAddresses?: ReadonlyArray<string>
  readonly plainClientAddresses?: ReadonlyArray<string>
  readonly listenHealthAddress?: string
}

/** The port for probes has no default. */
const defaultPorts = {
  listenPeerAddress: defaultPeerPort,
  listenClientAddress: defaultClientPort,
  listenPlainAddress: defaultClientPort,
  listenHealthAddress: 0
}

/** The host of a port that has none. It is loopback unless one of these peer addresses is on another machine. */
export const defaultHost = (members: ReadonlyArray<string>): string =>
  members.every(Address.isLoopback) ? "localhost" : ""

/** An address without a host gets `host`. `own` is the address of this member in the initial cluster. */
export const read = (given: Given, host: string, own?: string): Result.Result<ListenConfig, MemberConfigError> =>
  Result.gen(function*() {
    const parse = (key: keyof typeof defaultPorts, text = given.text(key)) => addressOf(given, key, text, host)
    const peer = yield* parse("listenPeerAddress", given.text("listenPeerAddress", listedOnLoopback(host, own)))
    const [first, ...others] = given.items("listenClientAddress")
    const client = yield* parse("listenClientAddress", first)
    const more = yield* Result.all(others.map((text) => parse("listenClientAddress", text)))
    const plain = yield* Result.all(
      given.items("listenPlainAddress").map((text) => addressOf(given, "listenPlainAddress", text, "localhost"))
    )
    const taken = plain.find((address) => [peer, client, ...more].some((other) => overlaps(address, other)))
    if (taken !== undefined) {
      return yield* wrong(
        `${given.from("listenPlainAddress")} "${taken}" overlaps another address: give it a port of its own`
      )
    }
    const clients = [client, ...more, ...plain]
    const from = given.from("listenClientAddress")
    if (clients.length > Limits.clientAddressesMax) {
      return yield* wrong(`${from} lists ${clients.length} addresses: list up to ${Limits.clientAddressesMax}`)
    }
    const twin = clients.find((address, at) => clients.indexOf(address) !== at)
    if (twin !== undefined) return yield* wrong(`${from} lists ${twin} twice: list each address once`)
    const rival = clients.find((address) => address !== peer && overlaps(address, peer))
    if (rival !== undefined) {
      return yield* wrong(
        `${given.from("listenPeerAddress")} "${peer}" and ${from} "${rival}" overlap: ` +
          "write the same address to share the port, or give them different ports"
      )
    }
    const health = given.has("listenHealthAddress") ? yield* parse("listenHealthAddress") : undefined
    if (health !== undefined && [peer, ...clients].some((address) => overlaps(address, health))) {
      return yield* wrong(
        `${
          given.from("listenHealthAddress")
        } "${health}" is also a port for members or clients: give it a port of its own`
      )
    }
    return {
      listenPeerAddress: peer,
      listenClientAddress: client,
      ...more.length > 0 && { moreClientAddresses: more },
      ...plain.length > 0 && { plainClientAddresses: plain },
      ...health !== undefined && { listenHealthAddress: health }
    }
  })

/**
 * In a cluster on loopback, a member listens at its listed address, if the default does not cover that. Elsewhere it keeps
 * the default, because a container may publish port 2380 as the listed port.
 */
const listedOnLoopback = (host: string, own: string | undefined): string | undefined =>
  host === "localhost" && own !== undefined && !overlaps(own, `${host}:${defaultPeerPort}`) ? own : undefined

/** Whether two listeners would certainly need the same socket. */
const overlaps = (one: string, other: string): boolean => {
  const [left, right] = [Address.parse(one)!, Address.parse(other)!]
  return left.port === right.port && (covers(left.host, right.host) || covers(right.host, left.host))
}

const covers = (host: string, other: string): boolean =>
  host === other || host === "" || (host === "localhost" && ["127.0.0.1", "::1"].includes(other))

const addressOf = (
  given: Given,
  key: keyof typeof defaultPorts,
  text: string,
  host: string
): Result.Result<string, MemberConfigError> => {
  const typed = Address.fromText(text, defaultPorts[key])
  const address = typed?.host === "" ? { ...typed, host } : typed
  const isFile = address !== undefined && Address.isPath(address.host)
  return address === undefined || (isFile ? key !== "listenPeerAddress" : address.port === 0)
    ? wrong(
      `${given.from(key)} "${text}" is no address: write HOST:PORT, [IPV6]:PORT or :PORT, ` +
        `for example localhost:${defaultPorts[key] || 8080}` +
        (key === "listenPeerAddress" && text.startsWith("unix:") ? ". A socket file needs its full path" : "")
    )
    : Result.succeed(Address.format(address))
}
