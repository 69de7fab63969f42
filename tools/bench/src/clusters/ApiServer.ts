/** Starts a real `kube-apiserver` on a store, and calls it. */
import { Effect, FileSystem, Schedule } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { randomUUID } from "node:crypto"
import * as Https from "node:https"
import { BenchError, Missing, toBenchError } from "../BenchError.ts"
import { apiServerStartMillis } from "../Limits.ts"
import * as Ports from "../Ports.ts"
import { spawn } from "./Cluster.ts"

/** Returns the body of a success. */
export type Call = (method: string, path: string, body?: object) => Effect.Effect<string, BenchError>

export const check: Effect.Effect<void, Missing, ChildProcessSpawner.ChildProcessSpawner> = Effect.gen(function*() {
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  yield* spawner.string(ChildProcess.make("kube-apiserver", ["--version"]))
}).pipe(
  Effect.mapError(() =>
    new Missing({ message: "kube-apiserver is not on the PATH: npm run test:etcd-users installs it into a folder" })
  )
)

export const start = Effect.fnUntraced(function*(directory: string, endpoints: ReadonlyArray<string>) {
  const files = yield* FileSystem.FileSystem
  const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
  const [key, certificate, tokens] = ["key.pem", "cert.pem", "tokens.csv"].map((name) => `${directory}/${name}`)
  const request = "req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=bench -addext subjectAltName=IP:127.0.0.1"
  yield* spawner.exitCode(ChildProcess.make("openssl", [...request.split(" "), "-keyout", key!, "-out", certificate!]))
  const token = randomUUID()
  yield* files.writeFileString(tokens!, `${token},admin,1,system:masters\n`)
  const [address] = yield* Ports.freeAddresses(1)
  const server = yield* spawn({
    name: "kube-apiserver",
    command: "kube-apiserver",
    args: Object.entries({
      "etcd-servers": endpoints.map((endpoint) => `http://${endpoint}`).join(","),
      "bind-address": "127.0.0.1",
      "advertise-address": "127.0.0.1",
      "secure-port": address!.split(":")[1],
      "endpoint-reconciler-type": "none",
      "tls-cert-file": certificate,
      "tls-private-key-file": key,
      "token-auth-file": tokens,
      "service-account-key-file": certificate,
      "service-account-signing-key-file": key,
      "service-account-issuer": `https://${address}`,
      "service-cluster-ip-range": "10.0.0.0/24"
    }).map(([name, value]) => `--${name}=${value}`),
    logFile: `${directory}/apiserver.log`
  })
  const ca = yield* files.readFileString(certificate!)
  const agent = yield* Effect.acquireRelease(
    Effect.sync(() => new Https.Agent({ keepAlive: true, ca })),
    (agent) => Effect.sync(() => agent.destroy())
  )
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
  const call: Call = (method, path, body) =>
    Effect.callback((resume) => {
      const fail = (why: string) => resume(Effect.fail(new BenchError({ message: `${method} ${path}: ${why}` })))
      Https.request(`https://${address}${path}`, { agent, method, headers }, (response) => {
        let text = ""
        response.setEncoding("utf8").on("data", (chunk: string) => text += chunk).on(
          "error",
          ({ message }) => fail(message)
        )
        response.on("end", () => response.statusCode! < 300 ? resume(Effect.succeed(text)) : fail(text))
      }).on("error", ({ message }) => fail(message)).end(body && JSON.stringify(body))
    })
  const patience = Schedule.spaced("200 millis").pipe(Schedule.upTo({ duration: apiServerStartMillis }))
  yield* Effect.raceFirst(Effect.retry(call("GET", "/readyz"), patience), server.exited)
  return call
}, Effect.mapError(toBenchError))
