import type { Skippable } from "@dkv/testing/Programs"
import { Effect, type Scope } from "effect"
import { execFileSync, spawnSync } from "node:child_process"

/** Mounts a file system that a test can fill. Skips the test if this process may not mount. */
export const mount = (test: Skippable, directory: string, megabytes: number): Effect.Effect<void, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const { status } = spawnSync("mount", ["-t", "tmpfs", "-o", `size=${megabytes}m`, "tmpfs", directory])
      if (status !== 0) test.skip("needs the right to mount a file system")
    }),
    () => Effect.sync(() => execFileSync("umount", [directory]))
  )
