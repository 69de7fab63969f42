/** Hosts on this machine: network namespaces on one bridge, or loopback addresses if this process may not create those. */
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect } from "effect"
import { execFileSync, spawnSync } from "node:child_process"
import { randomUUID } from "node:crypto"
import { writeFileSync } from "node:fs"
import { onTestFinished } from "vitest"

export interface Network {
  readonly kind: "network namespaces" | "loopback addresses"
  readonly addressOf: (index: number) => string
  /** The words before a command that runs on a host. */
  readonly enter: (index: number) => ReadonlyArray<string>
  /** On loopback, names do not resolve, other tests may have the usual ports, and no host may listen on all addresses. */
  readonly local: (index: number, text: string) => string
}

/** It ends with the test. `TEST_LOOPBACK=1` does without namespaces. */
export const make = async (hosts: ReadonlyArray<string>, directory: string): Promise<Network> =>
  (process.env.TEST_LOOPBACK === undefined ? namespaces(hosts, `${directory}/hosts`) : undefined) ??
    await loopback(hosts)

const namespaces = (hosts: ReadonlyArray<string>, hostsFile: string): Network | undefined => {
  const hub = `dkv-${randomUUID().slice(0, 8)}`
  const addressOf = (index: number): string => `10.72.0.${index + 1}`
  const ip = (words: string): boolean => spawnSync("ip", words.split(" ")).status === 0
  const add = (name: string): boolean => {
    if (!ip(`netns add ${name}`)) return false
    onTestFinished(() => void execFileSync("ip", ["netns", "delete", name]))
    return ip(`netns exec ${name} ip link set lo up`)
  }
  const addHost = (index: number): boolean =>
    add(`${hub}-${index}`) && [
      `-n ${hub} link add name port${index} type veth peer name eth0 netns ${hub}-${index}`,
      `-n ${hub} link set port${index} master bridge0 up`,
      `-n ${hub}-${index} address add ${addressOf(index)}/24 dev eth0`,
      `-n ${hub}-${index} link set eth0 up`
    ].every(ip)
  const lines = hosts.map((host, index) => `${addressOf(index)} ${host}\n`)
  writeFileSync(hostsFile, `127.0.0.1 localhost\n${lines.join("")}`)
  // `ip netns exec` gives each command mounts of its own.
  const withNames = ["sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, hostsFile]
  const enter: Network["enter"] = (index) => ["ip", "netns", "exec", `${hub}-${index}`, ...withNames]
  const isMade = add(hub) && ip(`-n ${hub} link add name bridge0 up type bridge`) && [...hosts.keys()].every(addHost) &&
    spawnSync("env", [...enter(0), "true"]).status === 0
  return isMade ? { kind: "network namespaces", addressOf, enter, local: (_, text) => text } : undefined
}

const loopback = async (hosts: ReadonlyArray<string>): Promise<Network> => {
  const [member, web] = await Effect.runPromise(FreePorts.take(2))
  const addressOf = (index: number): string => `127.0.21.${index + 1}`
  return {
    kind: "loopback addresses",
    addressOf,
    enter: () => [],
    local: (index, text) =>
      text.replaceAll("//localhost", `//${addressOf(index)}`)
        // A name before "=" is that of a member.
        .replaceAll(
          /(?<==|\/\/)[\w.-]+(?![\w.=-])/g,
          (name) => hosts.includes(name) ? addressOf(hosts.indexOf(name)) : name
        )
        .replaceAll(/:(2380|8080)\b/g, (_, port) => `:${port === "2380" ? member : web}`)
        .replace("listen(8080)", `listen(${web}, process.env.TEST_ADDRESS)`)
  }
}
