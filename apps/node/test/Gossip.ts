/** Gossip members and commands as processes, in a directory that has the key pairs root, friend and stranger. */
import * as FreePorts from "@dkv/testing/FreePorts"
import { Entity, GossipClient, RemoteCalls } from "@dkv/gossip/client"
import { assert } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { execFileSync } from "node:child_process"
import * as Fs from "node:fs"
import * as Path from "node:path"
import { logged, type Options, type Running, startProgram, temporaryDirectory } from "./Process.ts"

export const keys = { root: Entity.generate(), friend: Entity.generate(), stranger: Entity.generate() }

const clone = Path.join(import.meta.dirname, "../../..")

// The launchers bring the bundles up to date. After that, the bundles start faster without them.
for (const launcher of ["apps/node/bin/dkv.mjs", "apps/ctl/bin/dkvctl.mjs"]) {
  execFileSync(process.execPath, [Path.join(clone, launcher), "--version"])
}

export const place = Effect.gen(function*() {
  const cwd = yield* temporaryDirectory
  const [port = 0, control = 0, ...ports] = yield* FreePorts.take(6)
  const path = (name: string) => Path.join(cwd, name)
  for (const [name, entity] of Object.entries(keys)) {
    Fs.writeFileSync(path(`${name}.pem`), Entity.toPem(entity), { mode: 0o600 })
    Fs.writeFileSync(path(`${name}_key.pem`), Entity.publicToPem(entity.publicKey))
  }
  const env = {
    DKVCTL_GOSSIP_ENDPOINT: `127.0.0.1:${control}`,
    DKVCTL_ENDPOINT: `127.0.0.1:${ports[1]}`
  }
  const start = (line: string, options?: Options) => {
    const [name, ...args] = line.trim().split(/\s+/).map((word) => word === "''" ? "" : word)
    return startProgram(Path.join(clone, `dist/bin/programs/${name}.cjs`), args, { cwd, env, ...options })
  }
  /** Checks the exit code and the error output, and returns the output. */
  const run = Effect.fnUntraced(function*(line: string, code = 0, message = /^$/, options?: Options) {
    const { ended, log, output } = yield* start(line, options)
    assert.strictEqual(yield* ended, code, `${line}: ${log()}`)
    assert.match(log(), message, line)
    return output()
  })
  const serve = (line: string, options?: Options) =>
    Effect.tap(start(line, options), (running) => logged(running, /serving gossip clients/))
  return {
    path,
    port,
    control,
    ports,
    start,
    run,
    serve,
    agent: `dkv gossip agent -p ${port} -c ${control} --serfrpc=`,
    member: `dkv --gossip --gossip-listen-address ${port} --gossip-control-address ${control} ` +
      `--listen-peer-address 127.0.0.1:${ports[0]} --listen-client-address 127.0.0.1:${ports[1]}`,
    client: yield* clientOf(control)
  }
})

export const clientOf = (port: number, options?: Partial<RemoteCalls.Options>) =>
  Effect.flatMap(
    RemoteCalls.make({ host: "127.0.0.1", port, timeout: 60_000, ...options }),
    (calls) => GossipClient.make(keys.root.publicKey, [calls])
  )

export const printed = (running: Running, pattern: RegExp) => logged({ ...running, log: running.output }, pattern)

export const stop = ({ child, ended }: Running, signal: NodeJS.Signals = "SIGTERM") =>
  Effect.andThen(Effect.sync(() => child.kill(signal)), ended)

export const eventually = <A, E>(effect: Effect.Effect<A, E>) =>
  Effect.retry(effect, { schedule: Schedule.spaced(20), times: 1500 })

export const textAt = (client: GossipClient.GossipClient["Service"], key: string) =>
  client.get(key).pipe(
    Effect.flatMap((found) => Effect.fromOption(found)),
    Effect.map(({ value }) => Buffer.from(value).toString())
  )
