/**
 * A client of a simulated cluster: the real client over simulated sockets. Its machine can be killed, paused, cut off
 * and started again.
 */
import { Client } from "@dkv/client"
import type { LoginOptions } from "@dkv/client"
import { Context, Effect, Fiber, Layer } from "effect"
import type { Exit } from "effect"
import type { SimSockets } from "@dkv/world/SimSockets"
import type { Machine, World } from "@dkv/world/World"

export interface ClientOptions {
  readonly name: string
  readonly clockRate: number
  /** Whether its writes belong to a session. */
  readonly exactlyOnce: boolean
  /** Without it, the client may do everything, like the program that a member runs in. */
  readonly login?: LoginOptions | undefined
  /** Returns its endpoints at each start. */
  readonly endpoints: () => ReadonlyArray<string>
  /** Called after a regular close, with the number of calls that were still open. */
  readonly onClosed: (callsLeft: number) => void
  /** Called if it does not close in time. */
  readonly onStuck: () => void
  readonly onLog: (message: string) => void
}

/** The time that a client has to close. It waits for no member. */
const closeMillis = 1000

interface OpenCall {
  /** The client has the call, and ends it when it closes. Admin calls are not tracked by the client. */
  isHeld: boolean
  readonly giveUp: () => void
}

export type Service = Client.Client["Service"]

export class SimClient {
  readonly name: string
  machine: Machine | undefined
  /** Its endpoints since the last start. */
  endpoints: ReadonlyArray<string> = []
  private service: Service | undefined
  private running: Fiber.Fiber<unknown, unknown> | undefined
  private readonly world: World
  private readonly sockets: SimSockets
  private readonly options: ClientOptions
  private readonly open = new Set<OpenCall>()

  constructor(world: World, sockets: SimSockets, options: ClientOptions) {
    this.world = world
    this.sockets = sockets
    this.options = options
    this.name = options.name
  }

  /** Whether it accepts calls. */
  get isUp(): boolean {
    return this.service !== undefined
  }

  boot(): void {
    if (this.machine !== undefined) return
    const machine = this.machine = this.world.machine({ rate: this.options.clockRate, onLog: this.options.onLog })
    this.endpoints = this.options.endpoints()
    this.options.onLog(`starts, and knows ${this.endpoints.join(" ")}`)
    const { exactlyOnce, login } = this.options
    const layer = Client.layerLoopback({ endpoints: this.endpoints, exactlyOnce, login }).pipe(
      Layer.provide(this.sockets.layer(this.name, machine))
    )
    const live = Effect.gen({ self: this }, function*() {
      this.service = Context.get(yield* Layer.build(layer), Client.Client)
      return yield* Effect.never
    })
    this.running = machine.fork(Effect.scoped(live))
  }

  /** Kills the process: open calls get no reply. Returns false if it was down. */
  kill(): boolean {
    if (!this.halt()) return false
    this.sockets.kill(this.name)
    return true
  }

  /** Stops the machine, and members get no message. Returns false if it was down. */
  vanish(): boolean {
    if (!this.halt()) return false
    this.sockets.vanish(this.name)
    return true
  }

  /** Closes the client. Open calls end first. Returns false if it was down or already closing. */
  close(): boolean {
    const { isUp, machine, running } = this
    if (machine === undefined || running === undefined) return false
    this.service = undefined
    const askedAt = this.world.now
    this.world.after(closeMillis, () => {
      if (this.machine === machine && !machine.isPaused && machine.resumedAt < askedAt) this.options.onStuck()
    })
    machine.fork(Fiber.interrupt(running)).addObserver(() => {
      if (this.machine !== machine) return
      this.options.onClosed([...this.open].filter(({ isHeld }) => isHeld).length)
      this.kill()
    })
    return isUp
  }

  /** Returns false if it was down or already paused. */
  pause(): boolean {
    return this.machine?.pause() === true
  }

  resume(): void {
    this.machine?.resume()
  }

  /** Makes a call. `answered` gets `undefined` if there will be no reply. Call it only while `isUp`. */
  call<A, E>(
    kind: "hot" | "rare",
    use: (client: Service) => Effect.Effect<A, E>,
    answered: (exit: Exit.Exit<A, E> | undefined) => void
  ): void {
    const { machine } = this
    const service = this.service!
    const call: OpenCall = { isHeld: false, giveUp: () => answered(undefined) }
    this.open.add(call)
    this.world.schedule(() => {
      call.isHeld = kind === "hot"
      machine!.fork(use(service)).addObserver((exit) => {
        if (this.open.delete(call)) answered(exit)
      })
    }, machine)
  }

  private halt(): boolean {
    if (this.machine === undefined) return false
    this.machine.kill()
    this.machine = undefined
    this.service = undefined
    const open = [...this.open]
    this.open.clear()
    for (const { giveUp } of open) giveUp()
    return true
  }
}
