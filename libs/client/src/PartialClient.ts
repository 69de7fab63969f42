/** A client that has only some calls, for tests. */
import { Effect, Record, Stream } from "effect"
import { streams, table } from "./ClientArguments.ts"
import type { Service } from "./ClientService.ts"

/** `grantLease` needs only its last signature, which has numbers as ids. */
export type Calls = Partial<Omit<Service, "grantLease">> & {
  readonly grantLease?: (...given: Parameters<Service["grantLease"]>) => ReturnType<Service["grantLease"]>
}

/** Adds the missing calls to a copy. A whole client stays as it is. */
export const complete = (calls: Calls): Service => {
  const missing = Record.filter(defects, (_, name) => calls[name] === undefined)
  return Record.isEmptyRecord(missing)
    ? calls as Service
    : Object.setPrototypeOf({ ...calls, ...missing }, Object.getPrototypeOf(calls))
}

const defect = (name: string): Effect.Effect<never> =>
  Effect.suspend(() => Effect.die(new Error(`${name} was called, but this client lacks it: pass it to Client.of`)))

const defects: Record<keyof Service, unknown> = {
  ...Record.map(table, (_, name) => () => streams.has(name) ? Stream.fromEffect(defect(name)) : defect(name)),
  status: defect("status"),
  backup: Stream.fromEffect(defect("backup")),
  staleBackup: Stream.fromEffect(defect("staleBackup"))
}
