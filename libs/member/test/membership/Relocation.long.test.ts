import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, Option } from "effect"
import { type Disk, makeDisk } from "@dkv/fixtures/Disks"
import { isUp, listOf, makeWorld, type Running, services, stop } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

const names = ["dkv-0", "dkv-1", "dkv-2"]

interface Home {
  readonly name: string
  readonly disk: Disk
  readonly member: Running
}

const statusOf = (member: Running) => Effect.flatMap(services(member), ({ dkv }) => dkv.status)

const addressesOf = (member: Running) =>
  Effect.map(
    statusOf(member),
    ({ configuration }) => Object.fromEntries(configuration.members.map((each) => [each.name, each.peerAddress]))
  )

const founded = Effect.gen(function*() {
  const { start } = yield* makeWorld
  const homes = yield* Effect.forEach(names, (name) =>
    Effect.gen(function*() {
      const disk = makeDisk()
      return { name, disk, member: yield* start(name, listOf(names), { disk }) } satisfies Home
    }))
  for (const { member } of homes) yield* until(isUp(member))
  const { client } = yield* services(homes[0]!.member)
  yield* passing(client.put("k", "v"))
  return { start, homes }
})

/** Checks that each configuration has each member at the given address, and that the data can be read. */
const settled = Effect.fnUntraced(
  function*(members: ReadonlyArray<Running>, addresses: { readonly [name: string]: string }) {
    for (const member of members) {
      yield* until(isUp(member))
      yield* until(Effect.map(statusOf(member), ({ leader }) => Option.isSome(leader)))
      yield* until(
        Effect.map(addressesOf(member), (found) => Object.entries(addresses).every(([name, at]) => found[name] === at))
      )
      const { client } = yield* services(member)
      assert.isTrue(Option.isSome(yield* passing(client.get("k"))))
    }
  }
)

/** Stops the members that have a new address, and then starts each of them there, with the list from `listFor`. */
const move = Effect.fnUntraced(function*(
  { homes, start }: Effect.Success<typeof founded>,
  to: { readonly [name: string]: string },
  listFor: (name: string) => ReadonlyArray<{ readonly name: string; readonly peerAddress: string }> = () =>
    names.map((name) => ({ name, peerAddress: to[name] ?? `${name}:2380` }))
) {
  const movers = homes.filter(({ name }) => name in to)
  for (const { member } of movers) yield* stop(member)
  const moved = yield* Effect.forEach(
    movers,
    ({ disk, name }) => start(name, listFor(name), { disk, peerAddress: to[name]! })
  )
  return homes.map(({ member, name }) => moved.find((each) => each.name === name) ?? member)
})

describe("members that are started with their data on other peer addresses return by themselves:", () => {
  it.effect("one of three", () =>
    Effect.gen(function*() {
      const to = { "dkv-2": "new-2:1" }
      yield* settled(yield* move(yield* founded, to), to)
    }))

  it.effect("two of three at once, each with a list that has only its own new address", () =>
    Effect.gen(function*() {
      const to: { [name: string]: string } = { "dkv-1": "new-1:1", "dkv-2": "new-2:1" }
      const listFor = (own: string) =>
        names.map((name) => ({ name, peerAddress: name === own ? to[name]! : `${name}:2380` }))
      yield* settled(yield* move(yield* founded, to, listFor), to)
    }))

  it.effect("all, with the new list", () =>
    Effect.gen(function*() {
      const to = { "dkv-0": "new-0:1", "dkv-1": "new-1:1", "dkv-2": "new-2:1" }
      const members = yield* move(yield* founded, to)
      yield* settled(members, to)
    }))

  it.effect("all, with a list that has other names for the others", () =>
    Effect.gen(function*() {
      const to: { [name: string]: string } = { "dkv-0": "new-0:1", "dkv-1": "new-1:1", "dkv-2": "new-2:1" }
      const listFor = (own: string) =>
        names.map((name) => ({ name: name === own ? name : `${name}.example`, peerAddress: to[name]! }))
      yield* settled(yield* move(yield* founded, to, listFor), to)
    }))

  it.effect("two of three, while the third is down and misses more than fits in one message", () =>
    Effect.gen(function*() {
      const cluster = yield* founded
      const third = cluster.homes[2]!
      yield* stop(third.member)
      const { client } = yield* services(cluster.homes[0]!.member)
      for (let at = 0; at < 8; at++) yield* passing(client.put(`large${at}`, "v".repeat(1024 * 1024)))
      const to = { "dkv-0": "new-0:1", "dkv-1": "new-1:1" }
      const members = yield* move({ ...cluster, homes: cluster.homes.slice(0, 2) }, to)
      yield* settled(members, to)
      const list = names.map((name) => ({ name, peerAddress: { ...to, "dkv-2": "dkv-2:2380" }[name]! }))
      yield* settled([...members, yield* cluster.start("dkv-2", list, { disk: third.disk })], to)
    }))

  it.effect("two that swap their addresses, and three that exchange theirs", () =>
    Effect.gen(function*() {
      const cluster = yield* founded
      const swapped = { "dkv-1": "dkv-2:2380", "dkv-2": "dkv-1:2380" }
      const members = yield* move(cluster, swapped)
      yield* settled(members, swapped)
      const homes = cluster.homes.map((home, position) => ({ ...home, member: members[position]! }))
      const turned = { "dkv-0": "dkv-1:2380", "dkv-1": "dkv-0:2380", "dkv-2": "dkv-2:2380" }
      yield* settled(yield* move({ ...cluster, homes }, turned), turned)
    }))

  it.effect("one that was added later and is only in its own list, while all others move too", () =>
    Effect.gen(function*() {
      const cluster = yield* founded
      const disk = makeDisk()
      const fourth = yield* cluster.start("dkv-3", listOf(["dkv-3"]), { initialClusterState: "existing", disk })
      yield* passing(Effect.sleep("3 seconds"))
      const { client } = yield* services(cluster.homes[0]!.member)
      yield* passing(client.joinMember({ name: "dkv-3", peerAddress: "dkv-3:2380" }))
      yield* until(
        Effect.map(statusOf(cluster.homes[0]!.member), ({ configuration }) => configuration.voters.length === 4)
      )
      const homes = [...cluster.homes, { name: "dkv-3", disk, member: fourth }]
      const to: { [name: string]: string } = {
        "dkv-0": "new-0:1",
        "dkv-1": "new-1:1",
        "dkv-2": "new-2:1",
        "dkv-3": "new-3:1"
      }
      const listFor = (own: string) =>
        (own === "dkv-3" ? ["dkv-0", "dkv-3"] : names).map((name) => ({ name, peerAddress: to[name]! }))
      const members = yield* move({ ...cluster, homes }, to, listFor)
      yield* settled(members, to)
    }))
})

describe("a member does not count as moved", () => {
  it.effect("if it belongs to another cluster, even with the same name", () =>
    Effect.gen(function*() {
      const cluster = yield* founded
      const stranger = yield* cluster.start("dkv-2", [{ name: "dkv-2", peerAddress: "new-2:1" }], {
        peerAddress: "new-2:1"
      })
      yield* until(isUp(stranger))
      const to = { "dkv-0": "new-0:1", "dkv-1": "new-1:1", "dkv-2": "new-2:1" }
      for (const { member } of cluster.homes) yield* stop(member)
      const [first, second] = yield* Effect.forEach(
        cluster.homes.slice(0, 2),
        ({ disk, name }) =>
          cluster.start(name, names.map((each) => ({ name: each, peerAddress: to[each as keyof typeof to] })), {
            disk,
            peerAddress: to[name as keyof typeof to]
          })
      )
      yield* settled([first!, second!], { "dkv-0": "new-0:1", "dkv-1": "new-1:1", "dkv-2": "dkv-2:2380" })
      assert.deepStrictEqual(yield* addressesOf(stranger), { "dkv-2": "new-2:1" })
    }))

  it.effect("if it runs on a copy of the data of a member that has not moved", () => {
    const lines: Array<string> = []
    return Effect.gen(function*() {
      const cluster = yield* founded
      const { disk } = cluster.homes[2]!
      yield* cluster.start(
        "dkv-2",
        names.map((name) => ({ name, peerAddress: name === "dkv-2" ? "new-2:1" : `${name}:2380` })),
        {
          disk: { ...makeDisk(), record: disk.record, parts: { ...makeDisk().parts, record: disk.parts.record! } },
          peerAddress: "new-2:1"
        }
      )
      yield* passing(Effect.sleep("20 seconds"))
      for (const { member } of cluster.homes) {
        assert.strictEqual((yield* addressesOf(member))["dkv-2"], "dkv-2:2380")
        assert.isTrue(Option.isSome((yield* statusOf(member)).leader))
      }
      assert.isTrue(
        lines.some((line) => /dkv-2 answers at dkv-2:2380: if two processes run on copies/.test(line)),
        lines.join("\n")
      )
    }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])))
  })
})

describe("a member that has lost its data", () => {
  it.effect("does not connect to its former id at its next start", () => {
    const lines: Array<string> = []
    return Effect.gen(function*() {
      const cluster = yield* founded
      const lost = cluster.homes[2]!.member
      const { configuration: { members } } = yield* statusOf(lost)
      const formerId = members.find(({ name }) => name === "dkv-2")!.id
      yield* stop(lost)
      const disk = makeDisk()
      const restart = Effect.gen(function*() {
        const member = yield* cluster.start("dkv-2", listOf(names), { disk })
        yield* until(isUp(member))
        yield* passing(Effect.sleep("5 seconds"))
        return member
      })
      yield* stop(yield* restart)
      lines.length = 0
      yield* restart
      assert.deepStrictEqual(lines.filter((line) => line.includes(formerId)), [])
    }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])))
  })
})

describe("a member keeps its place when it restarts", () => {
  const listWith = (peerAddress: string) =>
    names.map((name) => ({ name, peerAddress: name === "dkv-2" ? peerAddress : `${name}:2380` }))

  for (
    const [what, copyOf] of [
      ["another process was started with its name and an empty directory", () => makeDisk()],
      ["another process runs on a copy of its record", ({ disk }: Home) => ({
        ...disk,
        parts: { ...makeDisk().parts, record: disk.parts.record! }
      })]
    ] as const
  ) {
    it.effect(`although ${what}`, () =>
      Effect.gen(function*() {
        const cluster = yield* founded
        const { disk, member } = cluster.homes[2]!
        yield* cluster.start("dkv-2", listWith("new-2:1"), {
          disk: copyOf(cluster.homes[2]!),
          peerAddress: "new-2:1"
        })
        yield* passing(Effect.sleep("40 seconds"))
        yield* stop(member)
        yield* passing(Effect.sleep("20 seconds"))
        const again = yield* cluster.start("dkv-2", listOf(names), { disk })
        yield* settled([cluster.homes[0]!.member, again], { "dkv-2": "dkv-2:2380" })
      }))
  }
})
