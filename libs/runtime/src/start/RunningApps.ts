/** The applications of this process. A program that is loaded again finds its application here, and gives it the new code. */
// @effect-diagnostics asyncFunction:off
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import type * as App from "../promise/App.ts"
import * as Bridge from "../promise/Bridge.ts"
import * as FrameworkDetection from "./FrameworkDetection.ts"
import type { DurableOptions } from "./StoreLocation.ts"
import { definitionsOf, CodeVersions } from "./CodeVersions.ts"

interface RunningApps extends App.Opened {
  readonly options: DurableOptions
  readonly versions: CodeVersions
}

/** By their places. Each promise settles after the last call of `serve`, so those calls take effect in their order. */
const all = new Map<string, Promise<RunningApps | undefined>>()

/** Those that have opened, until they have closed. */
const living = new Map<string, RunningApps>()

/** @param place what two applications cannot share, such as a directory. */
export const openOrReload = async (
  place: string,
  program: App.Program,
  options: DurableOptions,
  open: () => Promise<App.Opened>
): Promise<App.Application> => {
  // A close waits for the steps that work. So a step that calls `getApp = () => serve(…)` must not wait for that close.
  const own = Bridge.current()?.isOver === false ? living.get(place) : undefined
  if (own !== undefined && (FrameworkDetection.isNextProduction() || own.versions.isRepeat(program))) {
    return (await reload(own, program, options)).app
  }
  const before = all.get(place)
  const take = async (): Promise<RunningApps> => {
    const running = await before
    if (running?.isClosing() === false) return await reload(running, program, options)
    await running?.closed
    const opened = await open()
    const versions = new CodeVersions()
    versions.add(program)
    void opened.closed.then(() => forget(place, versions))
    const started = { ...opened, options, versions }
    living.set(place, started)
    return started
  }
  const taken = take()
  all.set(place, taken.catch(() => before))
  return (await taken).app
}

const forget = async (place: string, versions: CodeVersions): Promise<void> => {
  living.delete(place)
  const last = all.get(place)
  if ((await last)?.versions === versions && all.get(place) === last) all.delete(place)
}

const reload = async (running: RunningApps, program: App.Program, options: DurableOptions): Promise<RunningApps> => {
  const { versions } = running
  const names = Object.keys({ ...running.options, ...options }) as Array<keyof DurableOptions>
  const changed = names.filter((name) =>
    name !== "dataDirectory" && textOf(options[name]) !== textOf(running.options[name])
  )
  if (changed.length > 0) {
    throw new ActorsError({
      message: `this process already runs the application, and a reload cannot change ${changed.join(" and ")}: ` +
        "restart the process"
    })
  }
  if (FrameworkDetection.isNextProduction()) {
    const missing = [...definitionsOf(program).keys()].find((name) => !versions.current.has(name))
    if (missing === undefined) return running
    throw new ActorsError({
      message:
        `this process already runs the application, without the ${missing}: call serve in one module, and import that`
    })
  }
  if (versions.isRepeat(program)) return running
  await running.deploy(program)
  versions.add(program)
  return running
}

/** It leaves functions out, because each load makes new ones. */
const textOf = (option: unknown): string | undefined =>
  JSON.stringify(option, (_, value: unknown) => typeof value === "bigint" ? String(value) : value)
