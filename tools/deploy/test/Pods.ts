/**
 * Runs the pods of the StatefulSet as local processes. Command, arguments, host names and user id come from the files.
 * Volumes become temporary directories, ports become free ports, and each start of a pod gets a new loopback address.
 * The service for clients always leads to the first pod.
 */
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect } from "effect"
import type { IContainer } from "kubernetes-models/v1/Container"
import { execFile } from "node:child_process"
import * as Fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import { assert, onTestFinished } from "vitest"
import { eventually } from "./Eventually.ts"
import { container, kustomization, pod, statefulSet } from "./Files.ts"
import * as Processes from "./Processes.ts"
import * as Secrets from "./Secrets.ts"

const user = { uid: pod.securityContext!.runAsUser!, gid: pod.securityContext!.runAsGroup! }

export const names: ReadonlyArray<string> = Array.from(
  { length: statefulSet.spec!.replicas! },
  (_, at) => `${statefulSet.metadata!.name}-${at}`
)

export interface Pods {
  /** False if the pods run as the user of the test. Only root can change it, to a user who can read this clone. */
  readonly hasUser: boolean
  /** Creates a pod with all its containers. It keeps the volumes of an earlier pod with this name. */
  readonly start: (name: string) => void
  /** Starts the container of the member again in the same pod, as Kubernetes does after an exit. */
  readonly restart: (name: string) => void
  /** Waits until the container of the member ends, and returns its exit code. */
  readonly ended: (name: string) => Promise<number | null>
  /** Sends the signal to all containers of a pod, and returns their exit codes. */
  readonly remove: (name: string, signal: NodeJS.Signals) => Promise<ReadonlyArray<number | null>>
  /** What the containers of the present pod with this name have printed. */
  readonly logOf: (name: string) => string
  readonly get: (name: string, port: string | number, path: string) => Promise<Response>
  /** The HTTP statuses of both probes. */
  readonly probe: (name: string) => Promise<ReadonlyArray<number>>
  readonly addressOf: (name: string, port: string) => string
  /** Runs `dkvctl` against a pod, with the certificate of the operator. */
  readonly ctl: (name: string, ...args: ReadonlyArray<string>) => Promise<string>
}

/** All processes end with the test. */
export const make = async (): Promise<Pods> => {
  const hasUser = Processes.canRunAs(user)
  const directory = Fs.mkdtempSync(join(tmpdir(), "dkv-deploy-"))
  const processes = Processes.make()
  const running = new Map<string, Array<Processes.Process>>()
  onTestFinished(async ({ task }) => {
    await processes.killAll()
    if (task.result?.state === "fail") process.stderr.write(processes.log())
    Fs.rmSync(directory, { recursive: true })
  })
  const secrets = await Effect.runPromise(Secrets.issue)
  Fs.chmodSync(directory, 0o755)
  write(directory, secrets.get("dkv-root")!, 0o600)

  const ports = await Effect.runPromise(FreePorts.take(container.ports!.length))
  const portOf = (port: string | number): number =>
    ports[container.ports!.findIndex(({ containerPort, name }) => port === name || port === containerPort)]!
  const addressOf: Pods["addressOf"] = (name, port) => `${hostOf(name)}:${portOf(port)}`
  const hosts: Record<string, string> = {}
  const env = {
    PATH: Processes.path,
    NODE_OPTIONS: `--require "${join(import.meta.dirname, "hosts.cjs")}"`,
    TEST_HOSTS: join(directory, "hosts.json")
  }
  let starts = 0

  const run = (name: string, { args = [], command, env: variables, name: part }: IContainer): Processes.Process => {
    const local = (text: string): string =>
      text.replaceAll(/(?<=:)\d{4}\b/g, (port) => `${portOf(Number(port))}`)
        .replace("=:", `=${hosts[hostOf(name)]}:`)
        .replace(/(?<=^|=)\//, `${directory}/${name}/`)
        .replaceAll(" /run/", ` ${directory}/${name}/run/`)
    const own = Object.fromEntries(variables!.map((variable) => [
      variable.name,
      variable.valueFrom?.fieldRef?.fieldPath === "metadata.name" ? name : local(variable.value!)
    ]))
    const words = [...command!, ...args].map((word) =>
      local(word.replaceAll(/\$\((\w+)\)/g, (text, variable: string) => own[variable] ?? text))
    )
    return processes.start(`${name}/${part}`, words, { cwd: directory, env: { ...env, ...own }, ...hasUser && user })
  }

  const start: Pods["start"] = (name) => {
    mountVolumes(join(directory, name), secrets, hasUser)
    hosts[hostOf(name)] = `127.0.19.${++starts}`
    hosts[`client.${kustomization.namespace}.svc`] = hosts[hostOf(names[0]!)]!
    Fs.writeFileSync(`${env.TEST_HOSTS}.new`, JSON.stringify(hosts))
    Fs.renameSync(`${env.TEST_HOSTS}.new`, env.TEST_HOSTS)
    running.set(name, pod.containers.map((each) => run(name, each)))
  }

  const get: Pods["get"] = (name, port, path) => fetch(`http://${hosts[hostOf(name)]}:${portOf(port)}${path}`)

  const probe: Pods["probe"] = (name) =>
    Promise.all([container.livenessProbe!, container.readinessProbe!].map(async ({ httpGet }) => {
      const response = await get(name, httpGet!.port, httpGet!.path!)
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
    return (await promisify(execFile)("dkvctl", [...flags, ...args], { cwd: directory, env })).stdout
  }

  return {
    hasUser,
    start,
    restart: (name) => void (running.get(name)![0] = run(name, container)),
    ended: (name) => running.get(name)![0]!.ended(),
    remove: (name, signal) => Promise.all(running.get(name)!.map((each) => each.ended(signal))),
    logOf: (name) => running.get(name)!.map((each) => each.log()).join(""),
    get,
    probe,
    addressOf,
    ctl
  }
}

/** Waits until both containers of these pods have done their start. */
export const ready = async (pods: Pods, wanted: ReadonlyArray<string>): Promise<void> => {
  for (const name of wanted) {
    await eventually(async () => {
      assert.deepStrictEqual(await pods.probe(name), [200, 200])
      assert.include(pods.logOf(name), `${name} is a member\n`)
    })
  }
}

export const started = (pods: Pods): Promise<void> => {
  for (const name of names) pods.start(name)
  return ready(pods, names)
}

const hostOf = (name: string): string => `${name}.${statefulSet.spec!.serviceName}.${kustomization.namespace}.svc`

const write = (path: string, secret: Secrets.Secret, mode: number): void => {
  for (const [file, text] of Object.entries(secret)) Fs.writeFileSync(join(path, file), text, { mode })
}

/** As in Kubernetes, a pod reaches its volumes through its group. */
const mountVolumes = (root: string, secrets: ReadonlyMap<string, Secrets.Secret>, hasUser: boolean): void => {
  for (const mount of pod.containers.flatMap(({ volumeMounts }) => volumeMounts!)) {
    const path = join(root, mount.mountPath)
    const volume = pod.volumes!.find(({ name }) => name === mount.name)
    // An `emptyDir` ends with its pod.
    if (volume?.emptyDir !== undefined) Fs.rmSync(path, { recursive: true, force: true })
    if (Fs.existsSync(path)) continue
    Fs.mkdirSync(path, { recursive: true })
    if (hasUser) Fs.chownSync(path, -1, pod.securityContext!.fsGroup!)
    Fs.chmodSync(path, mount.readOnly === true ? 0o2750 : 0o2770)
    const secret = volume?.secret
    if (secret !== undefined) write(path, secrets.get(secret.secretName!)!, secret.defaultMode!)
  }
}
