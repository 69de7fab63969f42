import * as ProcessCluster from "@dkv/fixtures/ProcessCluster"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Fs from "node:fs"
import { dkvctl } from "../Programs.ts"
import { statusWith } from "./RealStatus.ts"

it.live("status asks all members with its TLS and password, also without a majority", () =>
  Effect.gen(function*() {
    const cluster = yield* ProcessCluster.make({ members: 3 })
    const { directory, seats } = cluster
    const [first, second, witness] = [seats[0]!, seats[1]!, seats[2]!]
    const run = Effect.fnUntraced(function*(...args: ReadonlyArray<string>) {
      const { error, exitCode, output } = yield* dkvctl(directory, args)
      assert.strictEqual(exitCode, 0, error)
      return String(output)
    })
    yield* run("cert", "create", ...seats.map(({ name }) => `${name}=127.0.0.1`))
    const start = (seat: ProcessCluster.Seat, ...args: ReadonlyArray<string>) =>
      cluster.start(seat, [`--certs-dir=${directory}/certs/${seat.name}`, "--client-cert=optional", ...args])
    Fs.writeFileSync(`${directory}/no-directory`, "")
    yield* start(first)
    yield* start(second, "--backup-interval=1s", `--backup-dir=${directory}/no-directory`)
    yield* start(witness, "--witness")
    const at = `--endpoint=${first.clientAddress}`
    const asRoot = [at, "--certs-dir=certs/root", "--timeout=2m"]
    // A change that meets the end of the founding has an unknown outcome. A put is repeated then.
    yield* run(...asRoot, "put", "founded", "yes")
    yield* run(...asRoot, "user", "add", "root", "--no-password")
    yield* run(...asRoot, "user", "grant-role", "root", "root")
    const added = yield* dkvctl(directory, [...asRoot, "user", "add", "monitor"], Buffer.from("a-long-secret\n"))
    assert.strictEqual(added.exitCode, 0, added.error)
    yield* run(...asRoot, "auth", "enable")

    // A witness does not know the users, so it gives no status.
    const monitor = [at, "--cacert=certs/root/ca.pem", "--user=monitor:a-long-secret"]
    const { members } = yield* statusWith(directory, monitor, ["BackupFailing dkv-1", "NoStatus dkv-2"])
    assert.deepStrictEqual(members.map(({ presence }) => presence), ["active", "active", "active"])

    yield* Effect.forEach([second, witness], (seat) => cluster.stop(seat, "SIGKILL"))
    yield* statusWith(directory, monitor, ["NoMajority dkv-1 dkv-2", "MemberSilent dkv-1", "MemberSilent dkv-2"])
    assert.include(yield* run(...monitor, "member-list", "--stale"), "witness")
    yield* run(...asRoot, "backup", "save", "--stale", "saved")
    const refused = yield* dkvctl(directory, [...monitor, "backup", "save", "--stale", "refused"])
    assert.deepStrictEqual([refused.exitCode, Fs.existsSync(`${directory}/refused`)], [1, false])
  }), 300_000)
