/** A bucket in memory, for tests and simulations. */
import { Clock, Effect } from "effect"
import type { Bucket } from "../Bucket.ts"

export type Objects = Map<string, { readonly bytes: Uint8Array; readonly writtenAt: number }>

export const make = (objects: Objects = new Map()): Bucket => ({
  url: "memory:backup",
  create: (name, bytes) =>
    Effect.map(Clock.currentTimeMillis, (writtenAt) => {
      if (objects.has(name)) return false
      objects.set(name, { bytes, writtenAt })
      return true
    }),
  get: (name) => Effect.sync(() => objects.get(name)?.bytes),
  list: ({ after = "", limit, prefix }) =>
    Effect.map(
      Clock.currentTimeMillis,
      (now) =>
        [...objects.keys()].filter((name) => name.startsWith(prefix) && name > after).sort().slice(0, limit)
          .map((name) => ({ name, ageMillis: now - objects.get(name)!.writtenAt }))
    ),
  remove: (name) => Effect.sync(() => void objects.delete(name))
})
