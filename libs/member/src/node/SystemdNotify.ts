/**
 * sd_notify(3), for the program `dkv`. Node has no Unix datagram sockets, and by default systemd ignores a child process
 * such as `systemd-notify`. So this process calls systemd's own library.
 */
import { type Cause, Effect } from "effect"
import { getSystemErrorMessage } from "node:util"

const library = "libsystemd.so.0"

/** Sends `state` to `NOTIFY_SOCKET`. The native code is loaded only here. */
export const notify = (state: string): Effect.Effect<void, Cause.UnknownError> =>
  Effect.flatMap(
    Effect.tryPromise(() => import("ffi-rs")),
    ({ default: { DataType, load, open } }) => Effect.try(() => {
      open({ library, path: library })
      const result = load({
        library,
        funcName: "sd_notify",
        retType: DataType.I32,
        paramsType: [DataType.I32, DataType.String],
        paramsValue: [0, state]
      })
      if (result < 0) throw new Error(`NOTIFY_SOCKET: ${getSystemErrorMessage(result)}`)
    })
  )
