/**
 * Runs the pods of the StatefulSet as local processes. Command, arguments, host names and user id come from the files.
 * Volumes become temporary directories, ports become free ports, and each start of a pod gets a new loopback address.
 */
import * as FreePorts from "@dkv/testkit/free-ports"
import { Effect } from "effect"
import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import * as Fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import { onTestFinished } from "vitest"
import { container, instruction, kustomization, pod, statefulSet } from "./Files.ts"
import * as Secrets from "./Secrets.ts"

const bin = join(import.meta.dirname, "../../../node_modules/.bin")
const command = join(bin, JSON.parse(instruction("ENTRYPOINT"))[0])
const user = { uid: pod.securityContext!.runAsUser!, gid: pod.securityContext!.runAsGroup! }

export const names: ReadonlyArray<string> = Array.from(
  { length: statefulSet.spec!.replicas! },
  (_, at) => `${statefulSet.metadata!.name}-${at}`
)

export interface Pods {
  /** False if the pods run as the user of the test. Only root can change it, to a user who can read this clone. */
  readonly hasUser: boolean
  readonly start: (name: string) => void
  /** Sends the signal, if one is given, and returns the exit code. */
  readonly ended: (name: string, signal?: NodeJS.Signals) => Promise<number | null>
  /** The HTTP statuses of both probes. */
  readonly probe: (name: string) => Promise<ReadonlyArray<number>>
  readonly addressOf: (name: string, port: string) => string
  /** Runs `dkvctl` against a pod, with the certificate of the operator. */
  readonly ctl: (name: string, ...args: ReadonlyArray<string>) => Promise<string>
}

/** Prepares the volumes. All processes end with the test. */
export const make = async (): Promise<Pods> => {
  // A clone builds the program at its first use, which another user may not do.
  execFileSync(command, ["--version"])
  const hasUser = spawnSync(command, ["--version"], user).status === 0
  const directory = Fs.mkdtempSync(join(tmpdir(), "dkv-deploy-"))
  const running = new Map<string, ChildProcess>()
  const ended: Pods["ended"] = async (name, signal) => {
    const child = running.get(name)!
    if (signal !== undefined) child.kill(signal)
    if (child.exitCode === null && child.signalCode === null) await once(child, "exit")
    return child.exitCode
  }
  let log = ""
  onTestFinished(async ({ task }) => {
    for (const name of running.keys()) await ended(name, "SIGKILL")
    if (task.result?.state === "fail") process.stderr.write(log)
    Fs.rmSync(directory, { recursive: true })
  })
  await mountVolumes(directory, hasUser)

  const ports = await Effect.runPromise(FreePorts.take(container.ports!.length))
  const portOf = (port: string | number): number =>
    ports[container.ports!.findIndex(({ containerPort, name }) => port === name || port === containerPort)]!
  const addressOf: Pods["addressOf"] = (name, port) => `${hostOf(name)}:${portOf(port)}`
  const hosts: Record<string, string> = {}
  const env = {
    PATH: process.env.PATH,
    NODE_OPTIONS: `--require "${join(import.meta.dirname, "hosts.cjs")}"`,
    TEST_HOSTS: join(directory, "hosts.json")
  }
  const nameVariable = container.env!.find(({ valueFrom }) => valueFrom?.fieldRef?.fieldPath === "metadata.name")!.name
  let starts = 0

  const start: Pods["start"] = (name) => {
    const address = hosts[hostOf(name)] = `127.0.19.${++starts}`
    Fs.writeFileSync(`${env.TEST_HOSTS}.new`, JSON.stringify(hosts))
    Fs.renameSync(`${env.TEST_HOSTS}.new`, env.TEST_HOSTS)
    const args = container.args!.map((word) =>
      word.replaceAll(`$(${nameVariable})`, name)
        .replace(/(?<=:)\d+$/, (port) => `${portOf(Number(port))}`)
        .replace("=:", `=${address}:`)
        .replace("=/", `=${directory}/${name}/`)
    )
    const child = spawn(command, args, { cwd: directory, env, stdio: ["ignore", "ignore", "pipe"], ...hasUser && user })
    child.stderr.on("data", (text) => log += `${name}: ${text}`)
    running.set(name, child)
  }

  const probe: Pods["probe"] = (name) =>
    Promise.all([container.livenessProbe!, container.readinessProbe!].map(async ({ httpGet }) => {
      const response = await fetch(`http://${hosts[hostOf(name)]}:${portOf(httpGet!.port)}${httpGet!.path}`)
      await response.text()
      return response.status
    }))

  const ctl: Pods["ctl"] = async (name, ...args) => {
    const flags = [
      "--cacert=ca.crt",
      "--cert=tls.crt",
      "--key=tls.key",
      "--timeout=30s",
      `--endpoint=${addressOf(name, "client")}`
    ]
    return (await promisify(execFile)(join(bin, "dkvctl"), [...flags, ...args], { cwd: directory, env })).stdout
  }

  return { hasUser, start, ended, probe, addressOf, ctl }
}

const hostOf = (name: string): string => `${name}.${statefulSet.spec!.serviceName}.${kustomization.namespace}.svc`

/** As in Kubernetes, a pod reaches its volumes through its group. */
const mountVolumes = async (directory: string, hasUser: boolean): Promise<void> => {
  const secrets = await Effect.runPromise(Secrets.issue)
  const write = (path: string, secret: string, mode: number): void => {
    for (const [file, text] of Object.entries(secrets.get(secret)!)) Fs.writeFileSync(join(path, file), text, { mode })
  }
  Fs.chmodSync(directory, 0o755)
  write(directory, "dkv-root", 0o600)
  for (const name of names) {
    for (const mount of container.volumeMounts!) {
      const path = join(directory, name, mount.mountPath)
      Fs.mkdirSync(path, { recursive: true })
      if (hasUser) Fs.chownSync(path, -1, pod.securityContext!.fsGroup!)
      Fs.chmodSync(path, mount.readOnly === true ? 0o2750 : 0o2770)
      const secret = pod.volumes!.find((volume) => volume.name === mount.name)?.secret
      if (secret !== undefined) write(path, secret.secretName!, secret.defaultMode!)
    }
  }
}
