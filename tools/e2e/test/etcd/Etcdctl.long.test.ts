/**
 * Runs each subcommand of `etcdctl` against dkv and against a real etcd, and compares output and exit code. Left out are
 * those that call no server, and `check`, which takes minutes.
 */
import { DkvNode } from "@dkv/member/node"
import { need } from "@dkv/testing/Programs"
import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, beforeEach, describe, it } from "@effect/vitest"
import { Effect, Layer, type Scope } from "effect"
import * as Programs from "./Programs.ts"
import { dkvctl, etcdctl, eventually, outputOf } from "./Programs.ts"
import * as Servers from "./Servers.ts"

/** Hides what may differ: ids, addresses, times, sizes, and the places in the log. */
const masked = (text: string): string =>
  text
    .replaceAll(/^\{"level".*\n/gm, "")
    .replaceAll(/127\.0\.0\.1:\d+/g, "ADDRESS")
    // The key of a lock or an election ends with the id of its lease. That has no leading zeros, so it can be short.
    .replaceAll(/^([le]\/)[0-9a-f]+$/gm, "$1ID")
    .replaceAll(/ *\b[0-9a-f]{12,20}\b/g, " ID")
    .replaceAll(/took = \S+|remaining\(\d+s\)|"raft_term":\d+|\/\S+\.db/g, "VARIES")
    .replace(/^(ADDRESS, ID), 3[\d.]+, [\d.]+ \w+, (\w+, \w+), \d+, \d+, \d+,/, "$1, VERSION, SIZE, $2, POSITIONS,")
    .replace(/^ADDRESS, \d+$/m, "ADDRESS, HASH")

/** Calls one server, and keeps a transcript. */
class Session {
  readonly endpoint: string
  readonly transcript: Array<string> = []

  constructor(endpoint: string) {
    this.endpoint = endpoint
  }

  start(line: string, input?: string) {
    return etcdctl(this.endpoint, line, input)
  }

  /** Returns the output. `arrange` changes it for the transcript. */
  note(line: string, ended: Effect.Effect<Programs.Ended>, arrange = (text: string) => text) {
    return Effect.map(ended, ({ code, errors, output }) => {
      this.transcript.push(`${masked(line)} => ${code}\n${arrange(masked(output))}${masked(errors)}`)
      return output
    })
  }

  run(line: string, input?: string) {
    return Effect.flatMap(this.start(line, input), ({ ended }) => this.note(line, ended))
  }

  /** For an output whose lines are in the order of random ids. */
  runSorted(line: string) {
    return Effect.flatMap(
      this.start(line),
      ({ ended }) => this.note(line, ended, (text) => text.split(/[\n,"]/).toSorted().join("|"))
    )
  }

  /** Commands with `;` or a line break between them. */
  all(lines: string) {
    return Effect.forEach(lines.split(/[;\n]/), (line) => this.run(line.trim()), { discard: true })
  }

  /** Waits until this many keys have the prefix. */
  has(count: number, prefix: string) {
    const keys = outputOf(this.start(`get --prefix --keys-only ${prefix}`))
    return eventually(Effect.filterOrFail(keys, (text) => text.split(prefix).length - 1 === count))
  }
}

const idIn = (text: string): string => /\b[0-9a-f]{12,16}\b/.exec(text)![0]

const keys = Effect.fnUntraced(function*(session: Session) {
  yield* session.all(
    `put a/1 x; put a/2 y; put b z; put a/1 w --prev-kv; put a/1 --ignore-value; put none --ignore-value
    get a/1; get none; get a/1 --rev=2; get a/1 --rev=99; get a b; get a/2 --from-key --keys-only; get b --consistency=s
    get a/ --prefix --limit=1 -w json; get a/ --prefix --sort-by=MODIFY --order=DESCEND --print-value-only; get b --hex
    del none; del a/2 --prev-kv; del a/ --prefix -w json`
  )
  for (const value of ["z", "other"]) {
    yield* session.run("txn", `value("b") = "${value}"\n\nput c 1\nget c\n\ndel c\nget b\n\n`)
  }
  yield* session.run("txn", "\nput c 1\nput c 2\n\n\n")
  yield* session.run("put large", "x".repeat(1600 * 1024))
  const watch = yield* session.start("watch a/ --prefix --prev-kv --rev=2")
  yield* session.run("put a/last 1")
  yield* watch.prints(/a\/last\n1\n/)
  yield* session.note("watch", watch.interrupt)
  yield* session.all(
    "compaction 4; compaction 4; compaction 5 --physical; compaction 99; get b --rev=2; watch b --rev=2"
  )
  const mirror = yield* session.start(`make-mirror --prefix=a/ --dest-prefix=copy/ ${session.endpoint}`)
  yield* session.has(1, "copy/")
  yield* session.run("put a/next 2")
  yield* session.has(2, "copy/")
  yield* mirror.interrupt
  yield* session.run("get copy/ --prefix")
})

const leases = Effect.fnUntraced(function*(session: Session) {
  const id = idIn(yield* session.run("lease grant 600"))
  yield* session.all(`put k v --lease=${id}; put k w --ignore-lease; lease timetolive ${id} --keys; lease list
    lease keep-alive --once ${id}; lease revoke ${id}; get k; lease revoke ${id}; lease timetolive ${id}
    lease keep-alive ${id}; put k v --lease=${id}; lease list; lease grant 9999999999; lock once echo held`)
  for (const [name, first, second] of [["l", "lock l", "lock l"], ["e", "elect e one", "elect e two"]] as const) {
    const holder = yield* session.start(first)
    yield* holder.prints(/\/.*\n/)
    const waiter = yield* session.start(second)
    yield* session.has(2, `${name}/`)
    assert.strictEqual(waiter.output(), "")
    yield* session.note(first, holder.interrupt)
    yield* waiter.prints(/\/.*\n/)
    if (name === "e") {
      const observer = yield* session.start("elect --listen e")
      yield* observer.prints(/two\n/)
      yield* session.note("elect --listen", observer.interrupt)
    }
    yield* session.note(second, waiter.interrupt)
  }
})

const cluster = Effect.fnUntraced(function*(session: Session) {
  const list = yield* session.run("member list")
  const [own, ownUrl] = [idIn(list), list.split(", ")[3]]
  const [one, two] = (yield* FreePorts.take(2)).map((port) => `--peer-urls=http://127.0.0.1:${port}`)
  const added = idIn(yield* session.runSorted(`member add new --learner ${one}`))
  yield* session.runSorted("member list")
  yield* session.all(
    `member add twin --learner --peer-urls=${ownUrl}; member add third --learner ${two}; member promote ${added}
    move-leader ${added}; member promote ${own}; member promote 1; member update ${added} ${two}; member update 1 ${one}
    member update ${own} ${two}; move-leader ${own}; member remove ${added}; member remove ${added}
    member remove ${own}; endpoint health; endpoint status; endpoint hashkv; alarm list; alarm disarm; defrag
    snapshot save ${yield* Servers.directory}/saved.db`
  )
})

const users = (session: Session) =>
  Effect.gen(function*() {
    yield* session.all(
      `auth enable; user add root:r; auth enable; user grant-role root root; user add ann:a; user add ann:a
      user add bob --no-password; role add app; role add app; role grant-permission app readwrite app/ --prefix
      role grant-permission app read z --from-key; role grant-permission none read k; role get app; role get none
      user grant-role ann app; user grant-role ann none; user get ann --detail; user get none; user list; role list
      auth enable; get k; --user=ann:wrong get k; --user=ann:a put app/1 v; --user=ann:a put z v; --user=ann:a user list
      --user=ann:a member remove 1; --user=root:r user delete root; --user=root:r role revoke-permission app app/ --prefix
      --user=root:r role revoke-permission app other; --user=ann:a get app/1`
    )
    yield* session.run("--user=root:r user passwd ann --interactive=false", "b\n")
    yield* session.all(`--user=ann:a get z; --user=ann:b get z; --user=root:r auth disable; user revoke-role ann app
      user revoke-role ann app; role delete app; role delete app; user delete ann; user delete ann`)
  })

type Script = (session: Session) => Effect.Effect<void, unknown, Scope.Scope>

describe("etcdctl", () => {
  beforeEach((test) => need(test, "etcd", "etcdctl"))

  it.live.each<[string, Script]>([
    ["keys, watches and mirrors", keys],
    ["leases, locks and elections", leases],
    ["members and maintenance", cluster],
    ["users and roles", users]
  ])("prints the same as with etcd for %s", ([, script]) =>
    Effect.gen(function*() {
      const transcriptOf = Effect.fnUntraced(function*(server: Effect.Effect<string, unknown, Scope.Scope>) {
        const session = new Session(yield* server)
        yield* script(session)
        return session.transcript
      })
      const [ours, theirs] = yield* Effect.all([transcriptOf(Servers.dkv), transcriptOf(Servers.etcd)], {
        concurrency: 2
      })
      assert.deepStrictEqual(ours, theirs)
    }), 180_000)

  it.live("waits for a lock of dkvctl, and the reverse", () =>
    Effect.gen(function*() {
      const session = new Session(yield* Servers.dkv)
      const first = yield* session.start("lock job")
      yield* first.prints(/job\//)
      const second = yield* dkvctl(`--endpoint=${session.endpoint} lock job`)
      yield* session.has(2, "job/")
      const third = yield* session.start("lock job")
      yield* session.has(3, "job/")
      assert.deepStrictEqual([second.output(), third.output()], ["", ""])
      yield* first.interrupt
      yield* eventually(Effect.filterOrFail(Effect.sync(second.output), (output) => output !== ""))
      yield* session.has(2, "job/")
      assert.strictEqual(third.output(), "")
      yield* second.interrupt
      yield* third.prints(/job\//)
    }), 180_000)

  it.live("saves a snapshot that dkv restore takes, with the flags of etcd", () =>
    Effect.gen(function*() {
      const [source, directory] = [yield* Servers.dkv, yield* Servers.directory]
      yield* outputOf(etcdctl(source, "put saved yes"))
      yield* outputOf(etcdctl(source, `snapshot save ${directory}/saved.db`))
      const [listenClientAddress, listenPeerAddress] = (yield* FreePorts.take(2)).map((port) => `127.0.0.1:${port}`)
      const dataDirectory = `${directory}/data`
      yield* outputOf(Programs.dkv(
        `restore ${directory}/saved.db --data-dir ${dataDirectory} --initial-advertise-peer-urls http://${listenPeerAddress}`
      ))
      yield* Layer.build(DkvNode.layer({ name: "default", dataDirectory, listenClientAddress, listenPeerAddress }))
      assert.strictEqual(yield* outputOf(etcdctl(listenClientAddress!, "get saved")), "saved\nyes\n")
    }), 180_000)
})
