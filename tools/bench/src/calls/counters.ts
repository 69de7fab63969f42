/** A runner with a member, or a caller that runs each `Load` that is posted to it. It also runs on earlier releases. */
import { Actor, Actors } from "@dkv/hosting"
import { Client } from "@dkv/client"
import { DkvNode } from "@dkv/member/node"
import { Effect, Layer, ManagedRuntime, Schedule, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { randomUUID } from "node:crypto"
import { createServer } from "node:http"
import { json } from "node:stream/consumers"
import * as Flows from "./Flows.ts"
import { expectSteps, type Load, rate } from "./Load.ts"

export type Settings =
  & { readonly address: string }
  & ({ readonly member: DkvNode.Options; readonly webAddress?: string } | { readonly endpoints: ReadonlyArray<string> })

const settings = JSON.parse(process.argv[2]!) as Settings
const { address } = settings
/** A busy machine must not move shards. */
const leaseTtl = "20 seconds"

const definition = { state: Schema.Int, initial: 0, calls: [Rpc.make("Add", { success: Schema.Int })] }
const [Counter, Hot] = [Actor.make("Counter", definition), Actor.make("Hot", definition)]

if ("member" in settings) {
  const live = (actor: typeof Counter) =>
    actor.toLayer((self) => ({ Add: () => Effect.map(self.set(self.state + 1), () => self.state) }), {
      runAhead: actor === Hot
    })
  const { member, webAddress } = settings
  const [newer, rest] = webAddress === undefined
    ? [Layer.empty, Layer.empty]
    : [(await import("./Newer.ts")).layer({ actor: Counter, calls: ["Add"] }, webAddress), Actors.layerRest]
  const below = Layer.provide(Actors.layer({ address, leaseTtl }), Layer.provide(DkvNode.layer(member), rest))
  await Effect.runPromise(
    Layer.launch(Layer.provide(Layer.mergeAll(live(Counter), live(Hot), Flows.layer, newer), below))
  )
} else {
  const { endpoints } = settings
  const runtime = ManagedRuntime.make(
    Layer.provideMerge(Actors.layerCaller({ leaseTtl }), Client.layer({ endpoints, timeout: 30_000 }))
  )
  const run = Effect.runPromiseWith(await runtime.context())
  const client = await run(Effect.service(Client.Client))
  const schedule = Schedule.spaced(50)
  await run(Effect.repeat(client.page({ prefix: "actors/lock/" }), {
    schedule,
    until: ({ kvs }) =>
      kvs.length === 300 && Object.values(Object.groupBy(kvs, ({ lease }) => lease)).every((own) => own!.length < 120)
  }))
  const operations: Record<Load["kind"], (id: string, load: Load) => Promise<unknown>> = {
    call: (id) => run(Counter.call(id).Add()),
    keyed: (id) => run(Counter.call(id).Add(undefined, { idempotencyKey: randomUUID() })),
    hot: (id) => run(Hot.call(id).Add()),
    send: (id) => run(Counter.send(`sent ${id}`).Add()),
    workflow: (_, { steps = 1 }) => run(Flows.Steps.execute({ id: randomUUID(), steps })).then(expectSteps(steps))
  }
  const handled = () =>
    run(Effect.repeat(client.count({ prefix: "actors/shard/" }), { schedule, until: (count) => count === 0 }))
  const measure = async (load: Load): Promise<number> => {
    const operation = load.isAsync === true
      ? (await import("./Async.ts")).operationOf(await runtime.context())
      : operations[load.kind]
    return rate(load, (id) => operation(id, load), load.kind === "send" ? handled : undefined)
  }
  const { hostname, port } = new URL(`http://${address}`)
  createServer((request, response) =>
    void (json(request) as Promise<Load>)
      .then(measure)
      .then((perSecond) => response.end(String(perSecond)), (error) => response.writeHead(500).end(String(error)))
  ).listen(Number(port), hostname)
}
