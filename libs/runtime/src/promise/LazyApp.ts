/** An application that opens at its first use. */
// @effect-diagnostics asyncFunction:off
import { Record } from "effect"
import * as CallerIdentity from "../actors/CallerIdentity.ts"
import * as RunAdmin from "../admin/runs/RunAdmin.ts"
import * as ScheduleAdmin from "../admin/schedules/ScheduleAdmin.ts"
import { type Application, closedError, type Opened } from "./App.ts"
import type { Perform } from "./Bridge.ts"
import * as Caller from "./Caller.ts"

export const make = (open: () => Promise<Opened>): Application => {
  let opening: Promise<Opened> | undefined
  let ready: Opened | undefined
  let isClosed = false
  const opened = (): Promise<Opened> =>
    opening ??= isClosed ? Promise.reject(closedError()) : open().then((one) => ready = one)
  const perform: Perform = async (effect) => (await opened()).perform(effect)
  const iterating = (name: "changes" | "list" | "read") =>
    async function*(...given: ReadonlyArray<unknown>): AsyncIterable<never> {
      yield* Reflect.apply((await opened()).app[name], undefined, given) as AsyncIterable<never>
    }
  const close = async (): Promise<void> => {
    isClosed = true
    // The first use has reported a failure to open.
    await opening?.then(({ app }) => app.close(), () => {})
  }
  return {
    ...Caller.make(perform),
    isReady: () => ready?.app.isReady() === true,
    as: (user) => Caller.make((effect) => perform(CallerIdentity.as(user)(effect))),
    changes: iterating("changes"),
    list: iterating("list"),
    read: iterating("read"),
    workflows: Record.map(
      { ...RunAdmin },
      (_, name) => async (...given: ReadonlyArray<unknown>) =>
        Reflect.apply((await opened()).app.workflows[name], undefined, given) as never
    ),
    schedules: Record.map(
      { ...ScheduleAdmin },
      (_, name) => async (...given: ReadonlyArray<unknown>) =>
        Reflect.apply((await opened()).app.schedules[name], undefined, given) as never
    ),
    fetch: async (request, options) => (await opened()).app.fetch(request, options),
    close,
    [Symbol.asyncDispose]: close
  }
}
