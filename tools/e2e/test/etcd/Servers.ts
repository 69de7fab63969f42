/** One real etcd and one member of dkv, each with an empty store. Both return their client address. */
import { DkvNode } from "@dkv/member/node"
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect, Layer, Schedule } from "effect"
import { spawn } from "node:child_process"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"

export const directory = Effect.acquireRelease(
  Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-etcd-"))),
  (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
)

export const etcd = Effect.gen(function*() {
  const [client, peer] = yield* FreePorts.take(2)
  const endpoint = `127.0.0.1:${client}`
  const data = yield* directory
  yield* Effect.acquireRelease(
    Effect.sync(() =>
      spawn("etcd", [
        `--data-dir=${data}`,
        `--listen-client-urls=http://${endpoint}`,
        `--advertise-client-urls=http://${endpoint}`,
        `--listen-peer-urls=http://127.0.0.1:${peer}`,
        `--initial-advertise-peer-urls=http://127.0.0.1:${peer}`,
        `--initial-cluster=default=http://127.0.0.1:${peer}`,
        "--bcrypt-cost=4",
        "--logger=zap",
        "--log-level=error"
      ], { stdio: "ignore" })
    ),
    (child) =>
      Effect.callback<void>((resume) => {
        if (child.exitCode !== null) return resume(Effect.void)
        child.once("exit", () => resume(Effect.void))
        child.kill()
      })
  )
  const isUp = Effect.tryPromise(() => fetch(`http://${endpoint}/health`))
  yield* Effect.retry(isUp, Schedule.spaced("50 millis").pipe(Schedule.upTo({ duration: "20 seconds" })))
  return endpoint
})

export const dkv = Effect.gen(function*() {
  const [client] = yield* FreePorts.take(1)
  const endpoint = `127.0.0.1:${client}`
  yield* Layer.build(DkvNode.layer({
    name: "default",
    dataDirectory: Path.join(yield* directory, "data"),
    listenPeerAddress: "127.0.0.1:0",
    listenClientAddress: endpoint
  }))
  return endpoint
})
