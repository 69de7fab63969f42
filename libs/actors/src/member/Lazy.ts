import { ActorsError } from "@dkv/runtime"
import type { Durable } from "@dkv/runtime/internal"
import { Effect } from "effect"

const underBun = "Bun cannot keep a data directory, because it lacks functions of libuv that RocksDB needs. " +
  "Run this program with Node, or start the program dkv and set DKV_ACTORS_ENDPOINTS=localhost:3000"

/** Programs that use a remote cluster do not load the member and its native code. */
export const ownMember: Durable.OpenMember = (directory) =>
  process.versions.bun !== undefined
    ? Effect.fail(new ActorsError({ message: underBun }))
    : Effect.flatMap(Effect.promise(() => import("./OwnMember.ts")), ({ open }) => open(directory))
