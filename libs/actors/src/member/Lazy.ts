import type { Durable } from "@dkv/runtime/internal"
import { Effect } from "effect"

/** Programs that use a remote cluster do not load the member and its native code. */
export const ownMember: Durable.OpenMember = (directory) =>
  Effect.flatMap(Effect.promise(() => import("./OwnMember.ts")), ({ open }) => open(directory))
