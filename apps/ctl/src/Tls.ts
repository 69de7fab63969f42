/** The files of TLS, checked before the first connection, so that a wrong path is an error of the command. */
import { NamedFiles } from "@dkv/cli"
import { Credentials } from "@dkv/tls"
import { Effect } from "effect"
import type { FileSystem } from "effect"
import type { Settings } from "./Settings.ts"
import { UsageError, wrong } from "./UsageError.ts"

/** Fails if a file cannot be read, or does not have what it needs. */
export const check = Effect.fnUntraced(function*({ tls, tlsFiles }: Settings): Effect.fn.Return<
  void,
  UsageError,
  FileSystem.FileSystem
> {
  const fault = yield* NamedFiles.fault(tlsFiles)
  if (fault !== undefined) return yield* wrong(fault)
  if (tls === undefined) return
  yield* Effect.mapError(
    Credentials.read({ ...tls, trustedCaFile: tls.caFile }),
    ({ message }) => new UsageError({ message })
  )
})
