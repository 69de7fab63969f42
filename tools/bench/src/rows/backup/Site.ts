/** One `dkv` process, with a directory as its bucket. */
import type { Client } from "@dkv/client"
import * as Seats from "@dkv/testing/Seats"
import { Effect, FileSystem, Schedule } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { pathToFileURL } from "node:url"
import { BenchError, toBenchError } from "../../BenchError.ts"
import * as Checkout from "../../Checkout.ts"
import { spawn, temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as Limits from "../../Limits.ts"
import type { Options } from "../../Options.ts"

/** Returns the variables that turn on an encrypted backup. */
export const newBucket = Effect.fnUntraced(function*(options: Options) {
  const path = yield* temporaryDirectory(options.dataDirectory, "bucket")
  return { path, variables: { DKV_BACKUP_URL: pathToFileURL(path).href, DKV_BACKUP_KEY: "0123456789abcdef".repeat(4) } }
})

export const make = Effect.fnUntraced(function*(options: Options) {
  const files = yield* FileSystem.FileSystem
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  const directory = yield* temporaryDirectory(options.dataDirectory, "backup")
  const data = `${directory}/data`
  const seat = yield* Seats.take("dkv-0", data)
  const bucket = yield* newBucket(options)
  const client: Client.Service = yield* DkvCluster.connect({ endpoints: [seat.clientAddress] })
  const dkv = [Checkout.memberOf(Checkout.own)]
  const output = (args: ReadonlyArray<string>, env = {}) =>
    spawner.string(ChildProcess.make(process.execPath, args, { env, extendEnv: true }), { includeStderr: true })
  const dkvctl = (args: ReadonlyArray<string>) =>
    output([Checkout.ctlOf(Checkout.own), `--endpoint=${seat.clientAddress}`, ...args], bucket.variables)
  return {
    client,
    directory,
    dkvctl,
    /** Starts the member, and waits until it serves. */
    start: Effect.fnUntraced(function*(hasBackup: boolean) {
      const member = yield* spawn({
        name: seat.name,
        command: process.execPath,
        args: [...dkv, ...Seats.flagsOf(seat)],
        environment: hasBackup ? bucket.variables : {},
        logFile: `${directory}/member.log`
      })
      yield* Effect.raceFirst(Effect.retry(client.page({ limit: 1 }), Schedule.spaced(50)), member.exited)
      return member
    }),
    /** Waits until the bucket has all writes. */
    uploaded: Effect.gen(function*() {
      const { revision } = yield* client.page({ limit: 1 })
      yield* Effect.repeat(dkvctl(["backup", "list"]), {
        until: (text) => Number(/^last\t.*revision (\d+)$/m.exec(text)?.[1]) >= revision,
        schedule: Schedule.spaced(Limits.settleMillis)
      })
    }),
    /** Removes the data of a killed member. Its objects get an old time, so that the next start need not wait for silence. */
    loseDisk: Effect.gen(function*() {
      yield* files.remove(data, { recursive: true })
      for (const name of yield* files.readDirectory(bucket.path, { recursive: true })) {
        yield* files.utimes(`${bucket.path}/${name}`, 1, 1)
      }
    }),
    /** Runs `dkv restore` for a file or the bucket, and returns the revision that it has reached. */
    restore: Effect.fnUntraced(function*(file?: string) {
      const source = file ?? bucket.variables.DKV_BACKUP_URL
      const text = yield* output([...dkv, "restore", source, ...Seats.flagsOf(seat)], file ? {} : bucket.variables)
      const found = /the restore is complete.* has revision (\d+)/.exec(text)
      return found === null ? yield* new BenchError({ message: text }) : Number(found[1])
    })
  }
}, Effect.mapError(toBenchError))
