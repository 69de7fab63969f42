/**
 * Runs the commands of docs/guides/operations/production.md on this machine. These things differ from the page:
 *
 * - A machine is a directory and a loopback address. Its paths, host name and ports are replaced in the commands.
 * - `machine.sh` replaces `apt-get`, `hostname`, `npm`, `scp`, `systemctl` and `useradd`.
 * - A member starts with the command, directory and variables of the installed unit, but without its sandbox. It
 *   listens only on the address of its machine. Only root can give it a user of its own.
 * - Intervals and the `for` of the alert rules are short.
 * - A small server takes the place of Alertmanager.
 */
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { once } from "node:events"
import * as Fs from "node:fs"
import { createServer, type Server } from "node:http"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { json } from "node:stream/consumers"
import { promisify } from "node:util"
import * as Files from "./Files.ts"
import * as Processes from "./Processes.ts"
import { setting } from "./Unit.ts"

export const members: ReadonlyArray<string> = ["db1", "db2", "db3"]

/** The machine of the operator. */
export const own = "operator"

const names = [...members, "monitor", own]

export type Labels = Readonly<Record<string, string>>

export interface Machines {
  /** Runs commands in the home directory, starts the services that they ask for, and returns their output. */
  readonly run: (machine: string, commands: string) => Promise<string>
  /** The process that `systemctl` has started last. */
  readonly serviceOf: (machine: string) => Processes.Process
  /** The address that stands for a port of a machine. */
  readonly addressOf: (machine: string, port: number) => string
  /** The labels of the alerts that Prometheus has sent, and not yet resolved. */
  readonly alerts: () => ReadonlyArray<Labels>
  /** What all services have printed. */
  readonly log: () => string
  readonly close: () => Promise<void>
}

/** The blocks of commands of the page, each with the machines that its first line names. */
export const blocks: ReadonlyArray<{ readonly machines: ReadonlyArray<string>; readonly commands: string }> = Array
  .from(
    Files.read("../../docs/guides/operations/production.md").matchAll(/^```.*\n(.*)\n([^]*?)^```$/gm),
    ([, first, commands]) => ({
      machines: /^# on (.*?)(?:, as root)?$/.exec(first!)![1]!.replace("your machine", own).split(/, | and /),
      commands: commands!
    })
  )

export const make = async (): Promise<Machines> => {
  const other = { uid: 65532, gid: 65532 }
  const user = Processes.canRunAs(other) ? other : { uid: process.getuid!(), gid: process.getgid!() }
  const directory = Fs.mkdtempSync(join(tmpdir(), "dkv-production-"))
  const processes = Processes.make()
  prepare(directory)

  const usual = [2380, 3000, 8080, 9090, 9093]
  const ports = await Effect.runPromise(FreePorts.take(usual.length))
  const portOf = (port: number): number => ports[usual.indexOf(port)]!
  const addressOf: Machines["addressOf"] = (machine, port) => `${hostOf(machine)}:${portOf(port)}`
  const firing = new Map<string, Labels>()
  const alertmanager = receiveAlerts(firing)
  await once(alertmanager.listen(portOf(9093), hostOf("monitor")), "listening")

  const local = (machine: string, text: string): string =>
    text.replaceAll(/(?<=[ =])\/(?=etc\/|var\/)/g, `${directory}/${machine}/`)
      .replaceAll(/(\w+)\.example\.org/g, (host, name: string) => names.includes(name) ? hostOf(name) : host)
      .replaceAll("$name.example.org", "127.0.20.${name#db}")
      .replaceAll(/(?:(?<==)|localhost)(?=:\d)/g, hostOf(machine))
      .replaceAll(/(?<=:)\d{4}\b/g, (port) => `${portOf(Number(port))}`)
      .replaceAll("--owner dkv", `--owner ${user.uid}`)
      .replaceAll("--group dkv", `--group ${user.gid}`)
      .replaceAll(/(?<=INTERVAL=|_interval: )\w+/g, "1s")

  const services = new Map<string, Processes.Process>()
  const unitOf = (machine: string): string =>
    local(machine, Fs.readFileSync(join(directory, machine, "etc/systemd/system/dkv.service"), "utf8"))

  const startMember = (machine: string): void => {
    const unit = unitOf(machine)
    const state = join(directory, machine, "var/lib", setting(unit, "StateDirectory"))
    Fs.mkdirSync(state, { recursive: true })
    Fs.chownSync(state, user.uid, user.gid)
    const env = {
      PATH: Processes.path,
      DKV_LISTEN_PEER_ADDRESS: addressOf(machine, 2380),
      DKV_LISTEN_CLIENT_ADDRESS: addressOf(machine, 3000),
      ...Object.fromEntries([setting(unit, "Environment").split("=")])
    }
    const options = { cwd: setting(unit, "WorkingDirectory"), env, ...user }
    services.set(machine, processes.start(machine, setting(unit, "ExecStart").split(" "), options))
  }

  const reloadMember = (machine: string): Promise<unknown> =>
    shell(machine, setting(unitOf(machine), "ExecReload").replace("${MAINPID}", `${services.get(machine)!.pid}`))

  const startPrometheus = (machine: string): void => {
    const cwd = join(directory, machine, "etc/prometheus")
    const rules = join(cwd, "dkv-alerts.yml")
    Fs.writeFileSync(rules, Fs.readFileSync(rules, "utf8").replaceAll(/(?<=^ +for: )\w+/gm, "2s"))
    const words = [
      "prometheus",
      "--config.file=prometheus.yml",
      "--storage.tsdb.path=data",
      "--rules.alert.resend-delay=1s",
      `--web.listen-address=${addressOf(machine, 9090)}`
    ]
    services.set(machine, processes.start(machine, words, { cwd }))
  }

  const systemctl: Record<string, (machine: string) => unknown> = {
    "enable --now dkv": startMember,
    "start dkv": startMember,
    "reload dkv": reloadMember,
    "restart prometheus": startPrometheus
  }

  const shell = async (machine: string, commands: string): Promise<string> => {
    const env = { PATH: Processes.path, MACHINES: directory, MACHINE: machine }
    const script = `${Files.read("test/machine.sh")}\n${commands}`
    return (await promisify(execFile)("bash", ["-c", script], { cwd: join(directory, machine, "root"), env })).stdout
  }

  const run: Machines["run"] = async (machine, commands) => {
    const requests = join(directory, machine, "systemctl")
    Fs.writeFileSync(requests, "")
    const output = await shell(machine, local(machine, commands))
    for (const request of Fs.readFileSync(requests, "utf8").match(/.+/g) ?? []) await systemctl[request]!(machine)
    return output
  }

  const close: Machines["close"] = async () => {
    await processes.killAll()
    alertmanager.close()
    Fs.rmSync(directory, { recursive: true })
  }

  return {
    run,
    serviceOf: (machine) => services.get(machine)!,
    addressOf,
    alerts: () => [...firing.values()],
    log: processes.log,
    close
  }
}

const hostOf = (machine: string): string => `127.0.20.${names.indexOf(machine) + 1}`

/** Creates what the machines have before the first command. */
const prepare = (directory: string): void => {
  Fs.chmodSync(directory, 0o755)
  for (const name of names) {
    for (const path of ["root", "etc/systemd/system", "etc/prometheus", "var/backups"]) {
      Fs.mkdirSync(join(directory, name, path), { recursive: true })
    }
    Fs.symlinkSync(join(name, "root"), join(directory, `root@${hostOf(name)}:`))
  }
  const clone = join(import.meta.dirname, "../../..")
  const { files, version }: { files: Array<string>; version: string } = JSON.parse(Files.read("../../package.json"))
  for (const file of Fs.globSync(files.filter((each) => each.startsWith("tools/deploy/")), { cwd: clone })) {
    Fs.cpSync(join(clone, file), join(directory, "package", file))
  }
  Fs.writeFileSync(join(directory, own, "root", `dkv-${version}.tgz`), "")
}

/** Takes alerts as Alertmanager does. An alert is resolved if its end is not in the future. */
const receiveAlerts = (firing: Map<string, Labels>): Server =>
  createServer(async (request, response) => {
    for (const { endsAt, labels } of await json(request) as Array<{ endsAt: string; labels: Labels }>) {
      if (Date.parse(endsAt) > Date.now()) firing.set(JSON.stringify(labels), labels)
      else firing.delete(JSON.stringify(labels))
    }
    response.end()
  })
