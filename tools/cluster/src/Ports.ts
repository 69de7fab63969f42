/** Checks that the ports of the plan are free before any member starts. */
import { Context, Effect, Layer } from "effect"
import * as Net from "node:net"
import { ClusterError } from "./Plan.ts"
import type { Plan } from "./Plan.ts"

export class Ports extends Context.Service<Ports, {
  /** Undefined if the port is free on both loopback addresses, else the error of the system. */
  readonly problem: (port: number) => Effect.Effect<string | undefined>
}>()("@dkv/cluster/Ports") {
  static readonly layerNode: Layer.Layer<Ports> = Layer.succeed(
    Ports,
    Ports.of({
      problem: Effect.fnUntraced(function*(port: number) {
        return (yield* tryListen("127.0.0.1", port)) ?? (yield* tryListen("::1", port))
      })
    })
  )
}

const tryListen = (host: string, port: number): Effect.Effect<string | undefined> =>
  Effect.callback((resume) => {
    const server = Net.createServer()
    server.once("error", (error: NodeJS.ErrnoException) =>
      // On a machine without IPv6, the IPv6 address does not exist, and needs no check.
      resume(
        Effect.succeed(
          error.code === "EADDRNOTAVAIL" || error.code === "EAFNOSUPPORT" ? undefined : error.code ?? error.message
        )
      ))
    server.listen({ host, port, exclusive: true }, () => server.close(() => resume(Effect.succeed(undefined))))
  })

/**
 * Fails with the first port that cannot be used, and the flag that changes it. An existing cluster must keep its peer
 * ports.
 */
export const check = Effect.fnUntraced(function*(plan: Plan, isFounded: boolean) {
  const ports = yield* Ports
  for (const member of plan.members) {
    const wanted: Array<[string, number]> = [["--client-port", member.clientPort], ["--peer-port", member.peerPort]]
    if (member.gossip) wanted.push(["--gossip-port", member.gossip.port], ["--gossip-port", member.gossip.controlPort])
    for (const [flag, port] of wanted) {
      const problem = yield* ports.problem(port)
      if (problem === undefined) continue
      const why = problem === "EADDRINUSE"
        ? "is taken by another program"
        : problem === "EACCES"
        ? "needs permissions that you do not have"
        : `cannot be used (${problem})`
      const remedy = flag === "--peer-port" && isFounded
        ? `the members in ${plan.options.dataDir} need the same peer ports as before: stop that program, or choose another directory with --data-dir`
        : `stop that program, or use other ports, for example \`npm start -- ${flag} ${port + 1000}\``
      return yield* new ClusterError({ message: `port ${port} ${why}: ${remedy}` })
    }
  }
})
