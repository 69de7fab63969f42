/** Clusters of real processes whose ports use TLS, with certificates of `dkvctl cert create`. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import * as ChildProcess from "node:child_process"
import * as Fs from "node:fs"
import * as Path from "node:path"
import { fileURLToPath } from "node:url"
import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import * as Driver from "@dkv/fixtures/ProcessDriver"

const minutes = (count: number) => count * 60_000

const dkvctl = fileURLToPath(new URL("../../../../apps/ctl/bin/dkvctl.mjs", import.meta.url))

/** Runs `dkvctl cert` in a directory. Dies if it fails. */
const cert = (directory: string, ...args: ReadonlyArray<string>) =>
  Effect.callback<void>((resume) => {
    ChildProcess.execFile(
      process.execPath,
      [dkvctl, "cert", ...args],
      { cwd: directory },
      (error) => resume(error === null ? Effect.void : Effect.die(error))
    )
  })

const create = ({ directory, seats }: ProcessCluster.ProcessCluster) =>
  cert(directory, "create", ...seats.map(({ name }) => `${name}=127.0.0.1`))

const certsOf = ({ directory }: ProcessCluster.ProcessCluster, name: string) => Path.join(directory, "certs", name)

const root = (cluster: ProcessCluster.ProcessCluster) => {
  const own = certsOf(cluster, "root")
  return { caFile: `${own}/ca.pem`, certFile: `${own}/client.pem`, keyFile: `${own}/client.key` }
}

/** Returns the log of a member. */
const logOf = (seat: ProcessCluster.Seat) => Fs.readFileSync(seat.logFile, "utf8")

describe("three members with mutual TLS", () => {
  it.live("lose nothing when the leader is killed", () =>
    Effect.gen(function*() {
      const cluster = yield* ProcessCluster.make({ members: 3 })
      yield* create(cluster)
      for (const seat of cluster.seats) {
        seat.tls = root(cluster)
        yield* cluster.start(seat, [`--certs-dir=${certsOf(cluster, seat.name)}`])
      }
      const leader = yield* Driver.leaderOf(cluster)
      const client = yield* Driver.clientOf(cluster.seats)
      const ledger = yield* Driver.write(client, 4)
      yield* Driver.grow(ledger, 100)
      yield* cluster.stop(leader, "SIGKILL")
      yield* Driver.grow(ledger, 100)
      assert.deepStrictEqual(yield* Driver.violations(client, ledger), [])
    }).pipe(Effect.scoped), minutes(2))

  it.live(
    "keep out a member without their authority, or without an allowed name",
    () =>
      Effect.gen(function*() {
        const cluster = yield* ProcessCluster.make({ members: 2 })
        yield* create(cluster)
        const [first, second] = cluster.seats as [ProcessCluster.Seat, ProcessCluster.Seat]
        yield* cluster.start(first, [`--certs-dir=${certsOf(cluster, first.name)}`])
        yield* cluster.start(second)
        const refused = (seat: ProcessCluster.Seat, reason: RegExp) =>
          Driver.eventually(
            `${seat.name} logs ${reason}`,
            Effect.sync(() => reason.test(logOf(seat)) ? Option.some(true) : Option.none())
          )
        yield* refused(first, /Untrusted, this member accepts only TLS connections/)
        yield* cluster.stop(second, "SIGKILL")
        // The same names, certified by another authority.
        yield* cert(cluster.directory, "create", "--dir=others", `${second.name}=127.0.0.1`)
        yield* cluster.start(second, [`--certs-dir=${Path.join(cluster.directory, "others", second.name)}`])
        yield* refused(second, /certificate is not from a trusted authority/)
        // The right authority, and a name that is not allowed.
        for (const seat of cluster.seats) yield* cluster.stop(seat, "SIGKILL")
        yield* cluster.start(first, [
          `--certs-dir=${certsOf(cluster, first.name)}`,
          `--peer-cert-allowed-names=${first.name}`
        ])
        yield* cluster.start(second, [`--certs-dir=${certsOf(cluster, second.name)}`])
        yield* refused(first, /Untrusted, its certificate is for .* and has none of the allowed names/)
      }).pipe(Effect.scoped),
    minutes(2)
  )
})

describe("a running cluster", () => {
  it.live("is moved to TLS in three rolling restarts without a failed call", () =>
    Effect.gen(function*() {
      const cluster = yield* ProcessCluster.make({ members: 3 })
      yield* create(cluster)
      for (const seat of cluster.seats) yield* cluster.start(seat)
      yield* Driver.leaderOf(cluster)
      const restart = Effect.fnUntraced(function*(peerTls: string, clientTls: string) {
        for (const seat of cluster.seats) {
          yield* cluster.stop(seat, "SIGTERM")
          const certs = `--certs-dir=${certsOf(cluster, seat.name)}`
          yield* cluster.start(seat, [certs, `--peer-tls=${peerTls}`, `--client-tls=${clientTls}`])
          yield* Driver.caughtUp(cluster, [seat])
        }
      })
      let failures: ReadonlyArray<string> = []
      const load = Effect.fnUntraced(function*(prefix: string) {
        const client = yield* Driver.clientOf(cluster.seats)
        const put: typeof client.put = (...args) =>
          Effect.tapError(client.put(...args), ({ message }) => Effect.sync(() => failures = [...failures, message]))
        return { client, ledger: yield* Driver.write({ ...client, put }, 4, prefix) }
      })
      yield* Effect.scoped(Effect.gen(function*() {
        const { client, ledger } = yield* load("plain")
        yield* restart("accept", "accept")
        yield* restart("dial", "accept")
        yield* Driver.grow(ledger, 20)
        assert.deepStrictEqual(yield* Driver.violations(client, ledger), [])
      }))
      // The clients have moved.
      for (const seat of cluster.seats) seat.tls = root(cluster)
      const { client, ledger } = yield* load("secure")
      yield* restart("require", "require")
      yield* Driver.grow(ledger, 20)
      assert.deepStrictEqual(yield* Driver.violations(client, ledger), [])
      assert.deepStrictEqual(failures, [])
      for (const seat of cluster.seats) assert.notInclude(logOf(seat), "Untrusted")
    }).pipe(Effect.scoped), minutes(4))
})

describe("three members over SSH", () => {
  it.live("work once each has the keys of the others", () =>
    Effect.gen(function*() {
      const cluster = yield* ProcessCluster.make({ members: 3 })
      const sshOf = ({ name }: ProcessCluster.Seat) => Path.join(cluster.directory, `${name}-ssh`)
      const start = (seat: ProcessCluster.Seat) =>
        cluster.start(seat, [`--peer-ssh-dir=${sshOf(seat)}`, "--peer-ssh-key=ed25519"])
      for (const seat of cluster.seats) yield* start(seat)
      const publicKeys = yield* Driver.eventually(
        "all members have made their keys",
        Effect.sync(() => {
          const files = cluster.seats.map((seat) => `${sshOf(seat)}/id_ed25519.pub`)
          return files.every((file) => Fs.existsSync(file))
            ? Option.some(files.map((file) => Fs.readFileSync(file, "utf8")).join(""))
            : Option.none()
        })
      )
      for (const seat of cluster.seats) Fs.writeFileSync(`${sshOf(seat)}/authorized_keys`, publicKeys)
      const leader = yield* Driver.leaderOf(cluster)
      const client = yield* Driver.clientOf(cluster.seats)
      const ledger = yield* Driver.write(client, 4)
      yield* Driver.grow(ledger, 100)
      yield* cluster.stop(leader, "SIGKILL")
      yield* Driver.grow(ledger, 100)
      yield* start(leader)
      yield* Driver.caughtUp(cluster, [leader])
      assert.deepStrictEqual(yield* Driver.violations(client, ledger), [])
    }).pipe(Effect.scoped), minutes(2))
})
