/** Directories, ports and keys for durable members within the process of a test. */
import { Certificate } from "@dkv/tls"
import { SshKeys } from "@dkv/transport/ssh"
import { Effect, Logger, Schedule } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as FreePorts from "@dkv/testing/FreePorts"

export const fast = { electionTimeout: 300, heartbeatInterval: 30 }

export const quiet = Effect.provide(Logger.layer([]))

export const temporary = Effect.acquireRelease(
  Effect.sync(() => Fs.mkdtempSync(`${Os.tmpdir()}/dkv-embedded-`)),
  (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
)

export const freeAddress: Effect.Effect<string> = Effect.map(FreePorts.one, (port) => `127.0.0.1:${port}`)

/** Repeats the effect until it succeeds with a value that fits. */
export const eventually = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  fits: (value: A) => boolean = () => true
): Effect.Effect<A, never, R> =>
  effect.pipe(
    Effect.filterOrFail(fits, (value) => new Error(`the value is still ${JSON.stringify(value)}`)),
    Effect.retry(Schedule.spaced(25).pipe(Schedule.upTo({ duration: "30 seconds" }))),
    Effect.orDie
  )

/** Gives each directory an SSH key, and authorises all of them in each. */
export const shareSshKeys = Effect.fnUntraced(function*(directories: ReadonlyArray<string>) {
  const pairs = yield* Effect.forEach(directories, () => SshKeys.make("ed25519"))
  for (const [at, directory] of directories.entries()) {
    Fs.mkdirSync(directory, { recursive: true })
    Fs.writeFileSync(`${directory}/id_ed25519`, pairs[at]!.private, { mode: 0o600 })
    Fs.writeFileSync(`${directory}/authorized_keys`, pairs.map((pair) => `${pair.public.trim()}\n`).join(""))
  }
})

/** A new authority, and a certificate of it for the name `root` that is valid for servers and clients. */
export const certified = Effect.fnUntraced(function*(directory: string, name: string) {
  const authority = yield* Certificate.makeAuthority({ name })
  const { certificate, key } = yield* Certificate.issue(authority, { name: "root", hosts: ["127.0.0.1"], use: "both" })
  const write = (ending: string, text: string): string => {
    const path = `${directory}/${name}${ending}`
    Fs.writeFileSync(path, text, { mode: 0o600 })
    return path
  }
  return {
    certFile: write(".pem", certificate),
    keyFile: write(".key", key),
    trustedCaFile: write("-ca.pem", authority.certificate)
  }
})
