/**
 * A cluster of real `dkv` processes on loopback, for tests that kill and freeze members, cut them off or delete their
 * data. Each member has a data directory and a log file in one temporary directory. When the scope closes, the
 * processes are killed and the directory is removed.
 */
import type { Client } from "@dkv/client"
import { Data, Deferred, Effect, Exit, Option, Scope } from "effect"

import * as ChildProcess from "node:child_process"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import { fileURLToPath } from "node:url"
import * as FreePorts from "./FreePorts.ts"

/** The program that each member runs. */
export const program = fileURLToPath(new URL("../../../apps/node/bin/dkv.mjs", import.meta.url))

/** A process of the cluster did not do what the test needs. */
export class ProcessError extends Data.TaggedError("ProcessError")<{ readonly message: string }> {}

export interface Ended {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

/** One run of a member's program. */
export interface Running {
  readonly pid: number
  readonly ended: Effect.Effect<Ended>
  readonly signal: (signal: NodeJS.Signals) => Effect.Effect<void>
}

/** A member's name, addresses and data, whether it runs or not. */
export interface Seat {
  readonly name: string
  readonly clientAddress: string
  readonly peerAddress: string
  readonly directory: string
  readonly logFile: string
  running: Option.Option<Running>
  /** Clients use TLS with these files. */
  tls?: Client.TlsFiles
}

export interface Options {
  readonly members: number
  /** Additional arguments for every member. */
  readonly args?: ReadonlyArray<string>
  /**
   * Returns the peer address that the other members use, for example that of a proxy. The default is the member's own.
   */
  readonly peerAddressOf?: (seat: Seat) => string
}

export interface ProcessCluster {
  readonly directory: string
  readonly seats: ReadonlyArray<Seat>
  /** Adds a member, which will start with `--initial-cluster-state=existing`. */
  readonly addSeat: Effect.Effect<Seat>
  readonly start: (seat: Seat, args?: ReadonlyArray<string>) => Effect.Effect<Running>
  /** Sends a signal and waits until the process has ended. */
  readonly stop: (seat: Seat, signal: "SIGTERM" | "SIGKILL") => Effect.Effect<Ended>
  /** Deletes the member's data. */
  readonly robData: (seat: Seat) => Effect.Effect<void>
  /** Returns the end of the member's log, for the messages of failed tests. */
  readonly logTail: (seat: Seat) => string
}

/** Creates a cluster. No member runs yet. */
export const make = Effect.fnUntraced(
  function*(options: Options): Effect.fn.Return<ProcessCluster, never, Scope.Scope> {
    const scope = yield* Effect.scope
    const directory = yield* Effect.acquireRelease(
      Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-processes-"))),
      (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
    )
    const seatOf = Effect.fnUntraced(function*(name: string) {
      const [clientPort, peerPort] = yield* freePorts(2)
      const seat: Seat = {
        name,
        clientAddress: `127.0.0.1:${clientPort}`,
        peerAddress: `127.0.0.1:${peerPort}`,
        directory: Path.join(directory, name),
        logFile: Path.join(directory, `${name}.log`),
        running: Option.none()
      }
      return seat
    })
    const seats: Array<Seat> = []
    for (let number = 0; number < options.members; number++) seats.push(yield* seatOf(`dkv-${number}`))
    const founders = [...seats]
    const peerAddressOf = options.peerAddressOf ?? ((seat: Seat) => seat.peerAddress)

    const start = Effect.fnUntraced(function*(seat: Seat, args: ReadonlyArray<string> = []) {
      const isFounder = founders.includes(seat)
      const listed = isFounder ? founders : [...founders, seat]
      const running = yield* spawn(seat.logFile, [
        `--name=${seat.name}`,
        `--initial-cluster=${listed.map((each) => `${each.name}=${peerAddressOf(each)}`).join(",")}`,
        `--initial-cluster-state=${isFounder ? "new" : "existing"}`,
        `--advertise-nodes=${listed.map((each) => `${each.name}=${each.clientAddress}`).join(",")}`,
        `--data-dir=${seat.directory}`,
        `--listen-peer-address=${seat.peerAddress}`,
        `--listen-client-address=${seat.clientAddress}`,
        ...options.args ?? [],
        ...args
      ])
      seat.running = Option.some(running)
      return running
    }, Effect.uninterruptible)

    const spawn = (logFile: string, args: ReadonlyArray<string>) =>
      Effect.acquireRelease(
        Effect.sync(() => run(logFile, args)),
        (running) => Effect.andThen(running.signal("SIGKILL"), Effect.asVoid(running.ended))
      ).pipe(Effect.provideService(Scope.Scope, scope))

    return {
      directory,
      seats,
      addSeat: Effect.suspend(() =>
        Effect.tap(seatOf(`dkv-${seats.length}`), (seat) => Effect.sync(() => seats.push(seat)))
      ),
      start,
      stop: Effect.fnUntraced(function*(seat, signal) {
        if (Option.isNone(seat.running)) return { code: null, signal: null }
        const running = seat.running.value
        seat.running = Option.none()
        yield* running.signal(signal)
        return yield* running.ended
      }, Effect.uninterruptible),
      robData: (seat) => Effect.sync(() => Fs.rmSync(seat.directory, { recursive: true, force: true })),
      logTail: (seat) =>
        Fs.existsSync(seat.logFile) ? Fs.readFileSync(seat.logFile, "utf8").split("\n").slice(-15).join("\n") : ""
    }
  }
)

const run = (logFile: string, args: ReadonlyArray<string>): Running => {
  const log = Fs.openSync(logFile, "a")
  const child = ChildProcess.spawn(process.execPath, [program, ...args], {
    stdio: ["ignore", log, log]
  })
  Fs.closeSync(log)
  const ended = Deferred.makeUnsafe<Ended>()
  child.once("exit", (code, signal) => Deferred.doneUnsafe(ended, Exit.succeed({ code, signal })))
  child.once("error", () => Deferred.doneUnsafe(ended, Exit.succeed({ code: null, signal: null })))
  return {
    pid: child.pid ?? -1,
    ended: Deferred.await(ended),
    signal: (signal) => Effect.sync(() => void child.kill(signal))
  }
}

/** Another name for `FreePorts.take`. */
export const freePorts = FreePorts.take
