/** Accepts a limited number of connections. Those without a login cannot keep the others out. */
import { Address } from "@dkv/transport"
import { Effect, FiberSet } from "effect"
import type { Scope } from "effect"
import * as Net from "node:net"
import * as Warn from "../wire/Warn.ts"
import { WireError } from "../wire/Wire.ts"
import * as Limits from "./Limits.ts"

/** After `keep`, no newer connection replaces this one. It is closed when the effect ends. */
export type Serve = (raw: Net.Socket, keep: () => void) => Effect.Effect<void>

/** Listens until the scope closes, and returns the bound address. */
export const listen = Effect.fnUntraced(function*(
  address: Address.HostPort,
  connectionsMax: number,
  serve: Serve
): Effect.fn.Return<Address.HostPort, WireError, Scope.Scope> {
  const run = yield* FiberSet.makeRuntime()
  const warn = yield* Warn.make
  const all = new Set<Net.Socket>()
  const anonymous = new Set<Net.Socket>()
  const close = (raw: Net.Socket): void => {
    all.delete(raw)
    anonymous.delete(raw)
    raw.destroy()
  }
  const server = Net.createServer({ noDelay: true, pauseOnConnect: true }, (raw) => {
    all.add(raw.on("error", () => close(raw)))
    anonymous.add(raw)
    if (all.size > connectionsMax || anonymous.size > Limits.anonymousMax) {
      warn("The gossip control port has too many connections, and closes those without a login")
      close(anonymous.values().next().value!)
    }
    run(Effect.ensuring(serve(raw, () => anonymous.delete(raw)), Effect.sync(() => close(raw))))
  })
  yield* Effect.acquireRelease(
    Effect.callback<void, WireError>((resume) => {
      server.once("error", ({ code, message }: NodeJS.ErrnoException) => {
        const cause = code === "EADDRINUSE" ? "another program uses it" : message
        resume(new WireError({
          message: `the gossip control address ${Address.format(address)} cannot be used: ${cause}. Choose another one`
        }))
      }).listen({ ...address, exclusive: true }, () => resume(Effect.void))
    }),
    () => Effect.sync(() => server.close())
  )
  server.on("error", ({ message }) => warn(`The gossip control port has an error: ${message}`))
  return { host: address.host, port: (server.address() as Net.AddressInfo).port }
})
