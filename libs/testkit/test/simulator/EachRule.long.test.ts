/**
 * Breaks each rule of the simulator by something that real members, disks and clients never do, and checks that it is
 * reported. A rule without a case fails here.
 */
import { ClientError } from "@dkv/client"
import type { Watch } from "@dkv/client"
import { Command, Kv, Outcome } from "@dkv/kv"
import { type Entry, EntryKind, RaftNode } from "@dkv/raft"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Option, Stream } from "effect"
import * as BackupChecks from "../../src/simulator/run/BackupChecks.ts"
import * as FinalChecks from "../../src/simulator/run/FinalChecks.ts"
import { MaintenanceLoad } from "../../src/simulator/loads/MaintenanceLoad.ts"
import { Holders } from "../../src/simulator/model/Holders.ts"
import { DkvRun, Names, Options, Prng, Rules, SimCluster, Stack, World } from "../../src/simulator/index.ts"
import { Audit, mark } from "../../src/simulator/model/RangeAudit.ts"
import type { SimClient, SimMember } from "../../src/simulator/index.ts"
import { Watch as RaftWatch } from "../../src/simulator/rules/Watch.ts"
import { checkRequested, Delivered, Watcher } from "../../src/simulator/model/Watcher.ts"
import { counter, load } from "../examples/Counter.ts"
import { a, b, c, d, empty, entries, entry, make, of, reform } from "./Parts.ts"

type Case = () => string | undefined

/** Returns the rule that simulated events break. No real members run. */
const madeUp = (happen: (made: ReturnType<typeof make>) => void): Case => () => {
  const made = make()
  happen(made)
  return made.watch.rules.violation
}

/** The same after the election of a leader in term 1. */
const led = (happen: (made: ReturnType<typeof make>) => void): Case =>
  madeUp((made) => {
    elect(made, a, 1)
    happen(made)
  })

const elect = ({ say, stand, vote }: ReturnType<typeof make>, id: string, term: number): void => {
  for (const voter of [a, b, c]) vote(voter, term, id)
  stand(id, term)
  say(id, term, [])
}

const nothing = [...Options.faultKinds, "loss", "duplicate", "reorder", "leases", "witnesses", "littleRoom"] as const
const options: Options.Options = {
  ...Options.without(Options.draw(new Prng.Prng(1)), nothing),
  members: 1,
  clients: 1,
  callers: 1,
  loyal: 0
}

/** Runs until `isSo` returns true, at most for the length of a run. */
const advance = <Services>({ watch: { rules }, world }: SimCluster.SimCluster<Services>, isSo = () => false): void => {
  while (!isSo() && rules.violation === undefined && world.now < options.millis) assert.isTrue(world.step())
}

/** Returns the rule that is broken when two members answer calls of maintenance with `kv`. */
const maintained = (kv: Partial<Kv.Kv["Service"]>, begin: (load: MaintenanceLoad) => void): Case => () => {
  const cluster = new SimCluster.SimCluster(1, Stack.kv, { ...options, members: 2 }, undefined)
  for (const member of cluster.members) member.boot()
  advance(cluster, () => cluster.members.every(({ services }) => services !== undefined))
  for (const member of cluster.members) member.services = Context.add(member.services!, Kv.Kv, kv as Kv.Kv["Service"])
  begin(new MaintenanceLoad(cluster, new Prng.Prng(1), new Map()))
  advance(cluster)
  return cluster.watch.rules.violation
}

const hashes = ["one", "other"].values()

type Raft = Parameters<SimState["layer"]>[0]
type SimState = Stack.State<never>

/** Returns the rule that is broken when a faulty member runs alone and gets a call. */
const alone =
  (
    spoilt: (raft: Raft) => Raft,
    ask: (member: SimMember.SimMember, cluster: SimCluster.SimCluster) => void
  ): Case =>
  () => {
    const state = (): SimState => {
      const sound = Stack.volatile(counter)()
      return { ...sound, layer: (raft, port) => sound.layer(spoilt(raft), port) }
    }
    const cluster = new SimCluster.SimCluster(1, { ...Stack.kv, state, load }, options, undefined)
    const member = cluster.members[0]!
    member.boot()
    advance(cluster, () => member.services !== undefined)
    if (member.services !== undefined) ask(member, cluster)
    advance(cluster)
    return cluster.watch.rules.violation
  }

const withNode = (spoilt: Partial<RaftNode.RaftNode["Service"]>) => (raft: Raft): Raft =>
  Layer.effect(
    RaftNode.RaftNode,
    Effect.map(Effect.service(RaftNode.RaftNode), (node) => ({ ...node, ...spoilt }))
  ).pipe(Layer.provide(raft))

const endless = Layer.effectDiscard(Effect.acquireRelease(Effect.void, () => Effect.never))

/** Returns the rule that is broken when callers use a faulty client. */
const client =
  (
    spoil: (client: SimClient.SimClient, cluster: SimCluster.SimCluster<Kv.Kv>) => void,
    prepare: (cluster: SimCluster.SimCluster<Kv.Kv>) => void = () => {},
    stack = Stack.kv
  ): Case =>
  () => {
    const cluster = new SimCluster.SimCluster(1, stack, options, undefined)
    prepare(cluster)
    const clients = stack.load(cluster, options)
    const spoilt = cluster.clients[0]!
    advance(cluster, () => spoilt.isUp)
    spoil(spoilt, cluster)
    advance(cluster)
    return cluster.watch.rules.violation ?? clients.verdict().failure
  }

/** Replaces the replies of a client. Calls that are not given fail with `Unavailable`. */
const answering = (client: SimClient.SimClient, some: Partial<SimClient.Service>): void => {
  const refuse = () => Effect.fail(new ClientError({ reason: "Unavailable", message: "" }))
  const [get, put, page, members] = [refuse, refuse, refuse, refuse]
  const writes = { delete: refuse, compareAndSwap: refuse, compareAndDelete: refuse }
  const service = { get, put, page, members, ...writes, ...some } as SimClient.Service
  client.call = (_, use, answered) => answered(Effect.runSyncExit(use(service)))
}

/** Returns the rule that is broken when all clients of a run with users have these replies. */
const withRights = (some: Partial<SimClient.Service>): string | undefined => {
  const stack = Stack.of(9)
  const cluster = new SimCluster.SimCluster(1, stack, options, undefined)
  cluster.members[0]!.boot()
  const rights = stack.load(cluster, options)
  for (const client of cluster.clients.filter(({ name }) => name === "fickle" || name === "steady0")) {
    answering(client, { watch: () => Stream.fail(new ClientError({ reason: "Unavailable", message: "" })), ...some })
  }
  advance(cluster, () => cluster.world.now > 5000)
  // The member gets a key that was refused.
  cluster.clients[0]!.call("hot", (service) => service.put("w/1", ""), () => rights.probe([]))
  advance(cluster, () => rights.probed)
  return cluster.watch.rules.violation
}

/** All puts succeed, and a stale read of one key returns `shown`. */
const showing = (shown: Effect.Success<ReturnType<SimClient.Service["get"]>>): Case =>
  client((client) => {
    let revision = 1
    answering(client, {
      put: () => Effect.sync(() => ({ _tag: "Put", revision: ++revision })),
      get: (_, asked) =>
        asked?.consistency === undefined
          ? Effect.fail(new ClientError({ reason: "Unavailable", message: "" }))
          : Effect.succeed(shown)
    })
  })

/** A watch of a simulated client gets events. */
const watching =
  (
    happen: (receive: (revision: number, change: Watch.Change) => void, delivered: Delivered, watcher: Watcher) => void
  ) =>
  () => {
    const rules = new Rules.Rules()
    const delivered = new Delivered()
    const watcher = new Watcher("w", { prefix: "", withPrevious: false, withProgress: true }, delivered, rules)
    happen((revision, change) => watcher.receive({ revision, changes: [change] }), delivered, watcher)
    return rules.violation
  }

const put = (key: string, version: number): Watch.Change => ({
  _tag: "Put",
  key: Buffer.from(key),
  value: Buffer.from("v"),
  version,
  createRevision: 1,
  modRevision: 1,
  lease: 0,
  previous: Option.none()
})

const audited = (act: (audit: Audit) => void): Case => () => {
  const rules = new Rules.Rules()
  act(new Audit(rules))
  return rules.violation
}

/** An entry with a transaction of call 1. */
const marked = (index: number): Entry.Entry => {
  const data = Command.encodeTransaction({ _tag: "Transaction", conditions: [mark(1)], success: [], failure: [] })
  return { index, term: 1, kind: EntryKind.Command, bytes: data.length, data }
}

const cases: { readonly [Rule in Rules.Rule]: Case } = {
  "election safety": led(({ say }) => say(b, 1, [])),
  "leader completeness": led((made) => {
    made.watch.apply(a, [entry(1, 1)], [new Uint8Array()])
    elect(made, b, 2)
  }),
  "log matching": madeUp(({ append }) => {
    append(a, [entry(1, 1, "one")])
    append(b, [entry(1, 1, "two")])
  }),
  "state machine safety": madeUp(({ watch }) => {
    watch.apply(a, [entry(1, 1, "one")], [new Uint8Array()])
    watch.apply(b, [entry(1, 1, "two")], [new Uint8Array()])
  }),
  "a vote is durable before it is sent": madeUp(({ send }) => {
    send(b, a, { _tag: "VoteReply", term: 1, preVote: false, granted: true })
  }),
  "one vote per term": madeUp(({ vote }) => {
    vote(c, 1, a)
    vote(c, 1, b)
  }),
  "a leader's own vote is durable": madeUp(({ say }) => say(a, 1, [])),
  "a quorum of durable votes elects": madeUp(({ say, vote }) => {
    vote(a, 1, a)
    say(a, 1, [])
  }),
  "no new leader is elected during a lease": led((made) => {
    elect(made, b, 2)
    made.status(a, { role: "Leader", term: 1, hasLease: true })
  }),
  "an acknowledgement follows its sync": madeUp(({ acknowledge }) => acknowledge(b, 0, 1)),
  "the term of a reply is durable": madeUp(({ acknowledge }) => acknowledge(b, 1, 0)),
  "a quorum holds each committed entry": led(({ append, status }) => {
    append(a, [entry(1, 1)])
    status(a, { role: "Leader", term: 1, commitIndex: 1 })
  }),
  "a committed entry has the promised copies": led(({ append, status }) => {
    for (const id of [a, b]) append(id, [entry(1, 1)])
    status(a, { role: "Leader", term: 1, commitIndex: 1, copies: 3 })
  }),
  "quorums of successive configurations overlap": madeUp(({ append }) => {
    for (const id of [b, c, a]) append(id, [reform(1, of([a, b, c]))])
    append(a, [reform(2, of([a, d]))])
  }),
  "a member gets only what its program knows": madeUp(({ watch }) => {
    watch.levels.set(a, 1)
    watch.writing(a, [{ _tag: "Append", entries: [reform(1, { ...of([a, b, c]), level: 2 })] }])
  }),
  "a witness holds no data": madeUp(({ append, watch }) => {
    watch.disks.witnesses.add(d)
    append(d, [entry(1, 1, "data")])
  }),
  "a witness gets an entry after a disk has its data": led(({ say, watch }) => {
    watch.disks.witnesses.add(d)
    say(a, 1, [entry(1, 1)])
  }),
  "terms grow": madeUp(({ vote }) => {
    vote(a, 2, "")
    vote(a, 1, "")
  }),
  "the commit index grows": madeUp(({ status }) => {
    status(a, { commitIndex: 2 })
    status(a, { commitIndex: 1 })
  }),
  "applied indexes grow": madeUp(({ watch }) => {
    watch.apply(a, [entry(2, 1), entry(1, 1)], [new Uint8Array(), new Uint8Array()])
  }),
  "only committed entries are applied": madeUp(({ status }) => status(a, { commitIndex: 1, appliedIndex: 2 })),
  "term and vote survive a restart": madeUp(({ vote, watch }) => {
    vote(a, 1, a)
    watch.booted(a, empty)
  }),
  "synced entries survive a restart": madeUp(({ append, watch }) => {
    append(a, entries(1, 2, 1))
    watch.booted(a, empty)
  }),
  "a log returns entries as they were written": madeUp(({ append, watch }) => {
    append(a, [entry(1, 1, "one")])
    watch.disks.read(a, [entry(1, 1, "two")])
  }),
  "a member whose log lost its end is fenced": () => {
    const rules = new Rules.Rules()
    DkvRun.lookAt(rules, { name: "m1", isCutOff: true, fenced: undefined })
    return rules.violation
  },
  "a member stops only because of a fault": alone(withNode({ stopped: Effect.die("for none") }), () => {}),
  "a member shuts down in time": alone(
    (raft) => Layer.merge(raft, endless),
    (member) => member.stop()
  ),
  "queues stay within their limits": madeUp(({ watch }) => watch.gauges(a, [{ name: "queue", value: 2, limit: 1 }])),
  "members that applied the same have the same state": () => {
    const [rules, world] = [new Rules.Rules(), new World.World(1, { shuffle: false })]
    const machine = world.machine()
    const members = ["one", "two"].map((text) => ({ id: a, machine, contents: Effect.succeed(text) }))
    FinalChecks.compare(members as unknown as ReadonlyArray<SimMember.SimMember>, rules, () => {})
    world.step()
    return rules.violation
  },
  "a membership call returns by its deadline": alone(
    withNode({ transferLeadership: () => Effect.never }),
    ({ id }, { operator }) => operator.transfer(id)
  ),
  "a refused proposal never takes effect": madeUp(({ watch }) => {
    const commands = watch.propose([new Uint8Array(1)])
    watch.writing(a, [{ _tag: "Append", entries: [{ ...entry(1, 1), data: commands[0]! }] }])
    watch.turnDown(a, commands, "")
    watch.apply(b, [entry(1, 1)], [new Uint8Array()])
  }),
  "a call ends by its deadline": client((client) => client.call = () => {}),
  "without faults every call succeeds": client((client, { watch }) => {
    watch.termLed = 1
    answering(client, {})
  }),
  "a stale read shows a state that existed": showing(
    Option.some({
      key: new TextEncoder().encode("k0"),
      value: new TextEncoder().encode("nobody's"),
      createRevision: 1,
      modRevision: 1,
      version: 1,
      lease: 0
    })
  ),
  "a bounded read is no staler than its bound": showing(Option.none()),
  "a call fails only with documented errors": client((client) => {
    client.call = (_, _use, answered) => answered(Exit.die("for no reason"))
  }),
  "closing a client ends its calls": client((client, cluster) => {
    let isAsked = false
    const asked = Effect.andThen(Effect.sync(() => void (isAsked = true)), Effect.never)
    client.call("hot", () => asked, () => {})
    advance(cluster, () => isAsked)
    client.close()
  }),
  "a client closes in time": client((client) => client.close(), ({ sockets }) => {
    const sound = sockets.layer.bind(sockets)
    sockets.layer = (place, machine) => Layer.merge(sound(place, machine), endless)
  }),
  "a lease does not end early": client(
    (client) => {
      const put = () => Effect.succeed({ _tag: "Put", revision: 2 } as const)
      const transact = () => Effect.succeed({ revision: 2, succeeded: true, results: {} })
      // The key is never there.
      answering(client, {
        put,
        transact: transact as never,
        get: () => Effect.succeedNone,
        renewLease: () => Effect.succeed(1)
      })
    },
    () => {},
    Stack.of(7)
  ),
  "a watch delivers each revision once, in order": watching((receive) => {
    receive(3, put("k", 1))
    receive(3, put("k", 2))
  }),
  "a watch misses no change": watching((receive) => {
    receive(3, put("k", 1))
    receive(5, put("k", 3))
  }),
  "a watch delivers what was written": watching((receive, delivered) => {
    delivered.wrote(3, new Map([["k", "other"]]))
    receive(3, put("k", 1))
  }),
  "progress never overtakes a change": watching((receive, delivered, watcher) => {
    receive(3, put("k", 1))
    delivered.wrote(4, new Map([["k", "v"]]))
    watcher.receive({ revision: 4, changes: [] })
  }),
  "requested progress covers every acknowledged write": () => {
    const rules = new Rules.Rules()
    checkRequested(rules, "c", { known: 4, revision: 3 })
    return rules.violation
  },
  "results agree with a sequential model": audited((audit) => {
    audit.committed(marked(1))
    audit.applied(marked(1), Outcome.keyNotFound)
  }),
  "a transaction takes effect at most once, and not after a refusal": audited((audit) => {
    audit.committed(marked(1))
    audit.committed(marked(2))
  }),
  "all members apply a command at the same level": () => {
    const watch = new RaftWatch()
    for (const level of [2, 3]) watch.applying(Names.idOf(level), [marked(1)], level)
    return watch.rules.violation
  },
  "a backup catches up": madeUp(({ watch }) => BackupChecks.checkEnd(watch.rules, 3, 4)),
  "a restore equals the history at a committed index": madeUp(({ watch }) => {
    BackupChecks.checkKeys(watch.rules, 3, "one", "other")
  }),
  "a watch ends only after a compaction": watching((receive, _, watcher) => {
    receive(3, put("k", 1))
    watcher.compacted()
  }),
  "a write that is refused has no effect": () => withRights({}),
  "a user who has the right is never denied": () =>
    withRights({
      put: () => Effect.fail(new ClientError({ reason: "Invalid", message: "", detail: "PermissionDenied" }))
    }),
  "members have the same hash at a revision": maintained({
    hash: () =>
      Effect.succeed({ _tag: "Hash", hash: hashes.next().value!, hashedRevision: 2, revision: 2, compactedRevision: 0 })
  }, (load) => load.compareHashes(2, () => {})),
  "an alarm stops puts until it is disarmed": maintained({
    alarms: { raise: () => Effect.succeed(true), disarm: () => Effect.succeed(true), list: () => Effect.succeed([]) }
  }, (load) => load.raise((tried) => tried(true), () => {})),
  "a lock has one holder at a time, and a new token for each": () => {
    const rules = new Rules.Rules()
    const holders = new Holders(rules)
    holders.wrote("lock", { revision: 5, token: 3, holder: "one" })
    holders.wrote("lock", { revision: 6, token: 4, holder: "two" })
    assert.isUndefined(rules.violation)
    holders.wrote("lock", { revision: 7, token: 3, holder: "one" })
    return rules.violation
  }
}

describe("a broken rule is reported", () => {
  for (const rule of Rules.names) it(rule, () => assert.strictEqual(cases[rule]()?.split(": ")[0], rule))
})
