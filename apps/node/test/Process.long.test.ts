import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import * as Fs from "node:fs"
import * as Net from "node:net"
import * as Os from "node:os"
import { alone, logged, start, temporaryDirectory } from "./Process.ts"

const lastLine = (text: string) => text.trim().split("\n").at(-1)

describe("exit codes", () => {
  it.live("0 for --help, which names every variable, and for --version", () =>
    Effect.gen(function*() {
      const help = yield* start(["--help"])
      assert.strictEqual(yield* help.ended, 0)
      for (
        const word of [
          "$DKV_NAME",
          "$DKV_INITIAL_CLUSTER",
          "$DKV_PEER_TRUSTED_CA_FILE",
          "EXAMPLES",
          "member-join",
          "Exit codes"
        ]
      ) {
        assert.include(help.output(), word)
      }
      const version = yield* start(["--version"])
      assert.strictEqual(yield* version.ended, 0)
      const { version: expected } = JSON.parse(Fs.readFileSync(new URL("../package.json", import.meta.url), "utf8"))
      assert.include(version.output(), expected)
    }), 60_000)

  it.live("2 for wrong use, with one line", () =>
    Effect.gen(function*() {
      const cases: ReadonlyArray<readonly [args: ReadonlyArray<string>, line: RegExp]> = [
        [["--initial-cluster=a=h:1"], /^dkv: --name is missing/],
        [["recover", "--data-dir=", "--dry-run"], /^dkv: --data-dir is empty/],
        [["--nam=x"], /^dkv: --nam is not a flag of dkv: did you mean --name\?/],
        [["--name=a", "--initial-cluster=b=h:1"], /^dkv: --initial-cluster does not list a/],
        [["--cert-file=/nowhere", "--key-file=/nowhere"], /cannot be read/],
        [["--certs-dir=/nowhere"], /^dkv: --certs-dir "\/nowhere\/peer.pem" cannot be read/]
      ]
      yield* Effect.forEach(cases, ([args, line]) =>
        Effect.gen(function*() {
          const ran = yield* start(args)
          assert.strictEqual(yield* ran.ended, 2)
          assert.match(ran.log(), line)
          assert.strictEqual(ran.log().trim().split("\n").length, 1)
        }), { concurrency: 2, discard: true })
    }), 60_000)

  it.live(
    "1 for a taken port and for a taken directory, with one line that says what to do",
    () =>
      Effect.gen(function*() {
        const directory = yield* temporaryDirectory
        const [peer, client, otherPeer, otherClient] = yield* FreePorts.take(4)
        const first = yield* start(alone(directory, [peer!, client!]))
        yield* logged(first, /serving clients/)
        const samePort = yield* start(alone(`${directory}/other`, [peer!, otherClient!]))
        assert.strictEqual(yield* samePort.ended, 1)
        assert.match(lastLine(samePort.log())!, /^dkv: Peer port .* is taken/)
        const sameClientPort = yield* start(alone(`${directory}/another`, [otherPeer!, client!]))
        assert.strictEqual(yield* sameClientPort.ended, 1)
        assert.match(lastLine(sameClientPort.log())!, /^dkv: client port .* is taken/)
        const sameDirectory = yield* start(alone(directory, [otherPeer!, otherClient!]))
        assert.strictEqual(yield* sameDirectory.ended, 1)
        assert.match(lastLine(sameDirectory.log())!, new RegExp(`^dkv: .*${first.child.pid}`))
      }),
    60_000
  )

  it.live("1 for a directory that is no data directory, which stays unchanged", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      Fs.mkdirSync(`${directory}/data`)
      Fs.writeFileSync(`${directory}/data/thesis.txt`, "years of work")
      const ran = yield* start(alone(directory, yield* FreePorts.take(2)))
      assert.strictEqual(yield* ran.ended, 1)
      assert.match(lastLine(ran.log())!, /^dkv: .*is not a dkv data directory/)
      assert.deepStrictEqual(Fs.readdirSync(`${directory}/data`), ["thesis.txt"])
    }), 60_000)
})

describe("a data directory without its log and state", () => {
  it.live("fences the member, because it must not forget its votes", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const args = alone(directory, yield* FreePorts.take(2))
      const first = yield* start(args)
      yield* logged(first, /leads in term/)
      first.child.kill("SIGKILL")
      assert.strictEqual(yield* first.ended, 137)
      Fs.rmSync(`${directory}/data/log`, { recursive: true })
      Fs.rmSync(`${directory}/data/state`, { recursive: true })
      const second = yield* start(args)
      yield* logged(second, /dkv-0 is fenced: it is the only member/)
      assert.match(second.log(), /dkv-0 \(member \w+\) is fenced.*contains no log, but this member had one/)
      assert.notMatch(second.log(), /leads in term/)
      second.child.kill("SIGTERM")
      assert.strictEqual(yield* second.ended, 0)
    }), 60_000)
})

describe("signals", () => {
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    it.live(
      `${signal} stops the member gracefully, with exit code 0, and the same command continues with the same data`,
      () =>
        Effect.gen(function*() {
          const directory = yield* temporaryDirectory
          const args = alone(directory, yield* FreePorts.take(2))
          const first = yield* start(args)
          yield* logged(first, /serving clients/)
          first.child.kill(signal)
          assert.strictEqual(yield* first.ended, 0)
          assert.match(lastLine(first.log())!, /dkv-0 has stopped$/)
          const second = yield* start(args)
          yield* logged(second, /serving clients/)
          const clusterOf = (log: string) => /runs in cluster (\w+)/.exec(log)?.[1]
          assert.strictEqual(clusterOf(second.log()), clusterOf(first.log()))
        }),
      60_000
    )
  }

  it.live(
    "SIGHUP without a terminal reads the log level again, and the member continues",
    () =>
      Effect.gen(function*() {
        const directory = yield* temporaryDirectory
        const running = yield* start(alone(directory, yield* FreePorts.take(2)), { cwd: directory })
        yield* logged(running, /serving clients/)
        Fs.writeFileSync(`${directory}/.env`, "DKV_LOG_LEVEL=debug\n")
        running.child.kill("SIGHUP")
        yield* logged(running, /SIGHUP: the log level is debug/)
        Fs.writeFileSync(`${directory}/.env`, "DKV_LOG_LEVEL=loud\n")
        running.child.kill("SIGHUP")
        yield* logged(running, /SIGHUP changes nothing: DKV_LOG_LEVEL "loud" is unknown/)
        running.child.kill("SIGTERM")
        assert.strictEqual(yield* running.ended, 0)
      }),
    60_000
  )

  it.live(
    "a member that waits for its cluster is live and not ready, shows the reason, and stops on a signal",
    () =>
      Effect.gen(function*() {
        const directory = yield* temporaryDirectory
        const [peer, client, absent] = yield* FreePorts.take(3)
        const waiting = yield* start([
          ...alone(directory, [peer!, client!]),
          `--initial-cluster=dkv-1=localhost:${absent}`
        ])
        yield* logged(waiting, /waiting for dkv-1/)
        const ask = (path: string) =>
          Effect.tryPromise(async () => {
            const response = await fetch(`http://127.0.0.1:${client}${path}`)
            return [response.status, await response.text()] as const
          }).pipe(Effect.retry(Schedule.spaced(50).pipe(Schedule.upTo({ times: 200 }))))
        assert.deepStrictEqual(yield* ask("/livez"), [200, "ok\n"])
        const [status, reason] = yield* ask("/readyz")
        assert.strictEqual(status, 503)
        assert.match(reason, /dkv-0 is in no cluster yet: waiting for dkv-1/)
        waiting.child.kill("SIGTERM")
        assert.strictEqual(yield* waiting.ended, 0)
      }),
    60_000
  )
})

describe("without a cluster", () => {
  it.live(
    "a member needs no name, listens on loopback, and ignores a variable of Kubernetes",
    () =>
      Effect.gen(function*() {
        const directory = yield* temporaryDirectory
        const [peer, client] = yield* FreePorts.take(2)
        Fs.mkdirSync(`${directory}/.env`)
        const running = yield* start([
          `--listen-peer-address=localhost:${peer}`,
          `--listen-client-address=localhost:${client}`
        ], {
          cwd: directory,
          env: { DKV_PORT: "tcp://10.0.0.1:3000", DKV_LOG_LEVEL: "INFO" }
        })
        yield* logged(running, /dkv-0 leads in term/)
        assert.isTrue(Fs.existsSync(`${directory}/data/FORMAT`))
        assert.notInclude(running.log(), "DKV_PORT")
      }),
    60_000
  )

  it.live("the data of a member of a cluster is refused", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const [peer, client] = yield* FreePorts.take(2)
      const first = yield* start([
        "--name=dkv-0",
        `--initial-cluster=dkv-0=${Os.hostname()}:${peer}`,
        `--listen-peer-address=127.0.0.1:${peer}`,
        `--listen-client-address=127.0.0.1:${client}`
      ], { cwd: directory })
      yield* logged(first, /runs in cluster/)
      first.child.kill("SIGKILL")
      yield* first.ended
      const second = yield* start([`--listen-client-address=localhost:${client}`], { cwd: directory })
      assert.strictEqual(yield* second.ended, 2)
      assert.match(
        second.log(),
        /^dkv: the data in data belongs to dkv-0, which has the address (\S+) .*: start it with .* --initial-cluster=dkv-0=\1/
      )
    }), 60_000)
})

describe("the environment", () => {
  it.live("is read from .env.local and .env of the working directory", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const [peer, client] = yield* FreePorts.take(2)
      Fs.writeFileSync(
        `${directory}/.env`,
        [
          "DKV_NAME=from-env",
          `DKV_INITIAL_CLUSTER=from-env-local=localhost:${peer}`,
          `DKV_LISTEN_PEER_ADDRESS=localhost:${peer}`,
          `DKV_LISTEN_CLIENT_ADDRESS=localhost:${client}`
        ].join("\n")
      )
      Fs.writeFileSync(`${directory}/.env.local`, "DKV_NAME=from-env-local\n")
      const running = yield* start([], { cwd: directory })
      yield* logged(running, /from-env-local \(member/)
      assert.isTrue(Fs.existsSync(`${directory}/data/FORMAT`))
    }), 60_000)
})

describe("the log", () => {
  it.live("has one line per event with time and level", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const running = yield* start([...alone(directory, yield* FreePorts.take(2)), "--log-level=debug"])
      yield* logged(running, /leads in term/)
      for (const line of running.log().trim().split("\n")) {
        assert.match(line, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z (DEBUG|INFO |WARN ) /)
      }
    }), 60_000)
})

describe("a closed reader of the log", () => {
  it.live("does not stop the member, which still stops gracefully later", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const running = yield* start(alone(directory, yield* FreePorts.take(2)))
      running.child.stderr!.destroy()
      // The member logs several lines until then, and each of them fails.
      yield* Effect.raceFirst(
        Effect.repeat(Effect.sleep(20), { until: () => Fs.existsSync(`${directory}/data/state/current`) }),
        running.ended
      )
      running.child.kill("SIGTERM")
      assert.strictEqual(yield* running.ended, 0)
    }), 60_000)
})

describe("the client port", () => {
  it.live("accepts connections once the member serves", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const [peer, client] = yield* FreePorts.take(2)
      const running = yield* start(alone(directory, [peer!, client!]))
      yield* logged(running, /serving clients/)
      const connected = yield* Effect.callback<boolean>((resume) => {
        const socket = Net.connect(client!, "127.0.0.1")
        socket.once("connect", () => {
          socket.destroy()
          resume(Effect.succeed(true))
        })
        socket.once("error", () => resume(Effect.succeed(false)))
      })
      assert.isTrue(connected)
    }), 60_000)
})

it.live("a member without a list founds no cluster on an empty directory while its former cluster dials it", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const [peer, client, ...ports] = yield* FreePorts.take(6)
    const listen = (peer: number, client: number) =>
      [`--listen-peer-address=localhost:${peer}`, `--listen-client-address=localhost:${client}`] as const
    const bare = (name: string) => start([`--data-dir=${directory}/${name}`, ...listen(peer!, client!)])
    const founder = yield* bare("lost")
    yield* logged(founder, /serving clients/)
    for (const [at, name] of ["b", "c"].entries()) {
      const own = [`--name=${name}`, `--data-dir=${directory}/${name}`, ...listen(ports[at]!, ports[2 + at]!)]
      const list = `--initial-cluster=${name}=localhost:${ports[at]}`
      yield* logged(yield* start([...own, list, `--join=localhost:${peer}`]), /serving clients/)
    }
    founder.child.kill("SIGKILL")
    yield* founder.ended
    const empty = yield* bare("empty")
    yield* logged(empty, /begins no second cluster/)
    assert.notInclude(empty.log(), "serving clients")
  }))
