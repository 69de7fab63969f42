import * as FreePorts from "@dkv/testing/FreePorts"
import * as Programs from "@dkv/testing/Programs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { spawn } from "node:child_process"
import { createInterface } from "node:readline"
import { start, temporaryDirectory } from "./Process.ts"

/** Prints a line when it listens, and then the first datagram. Node has no such sockets. */
const receiver = `$| = 1; socket(S, AF_UNIX, SOCK_DGRAM, 0); bind(S, pack_sockaddr_un(shift)) or die;
  print "listens"; recv(S, $_, 999, 0); print`

it.live("a unit with Type=notify and only the variables of etcd gets READY=1 from a member that serves", (test) =>
  Effect.gen(function*() {
    Programs.need(test, "perl", "systemd-analyze")
    const cwd = yield* temporaryDirectory
    const [peer, client] = (yield* FreePorts.take(2)).map((port) => `http://127.0.0.1:${port}`)
    const env = { NOTIFY_SOCKET: `${cwd}/notify`, ETCD_LISTEN_PEER_URLS: peer!, ETCD_LISTEN_CLIENT_URLS: client! }
    const { stdout } = yield* Effect.acquireRelease(
      Effect.sync(() => spawn("perl", ["-MSocket", "-le", receiver, env.NOTIFY_SOCKET])),
      (child) => Effect.sync(() => child.kill())
    )
    const lines = createInterface(stdout)[Symbol.asyncIterator]()
    const next = Effect.promise(async () => (await lines.next()).value)
    assert.strictEqual(yield* next, "listens")
    yield* start([], { cwd, env })
    assert.strictEqual(yield* next, "READY=1")
    assert.strictEqual((yield* Effect.promise(() => fetch(`${client}/v1/status`))).status, 200)
  }))
