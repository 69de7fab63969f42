import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import * as Message from "../../src/members/Message.ts"
import * as Swim from "../../src/members/Swim.ts"
import { Wire } from "../../src/wire/Wire.ts"
import { Wires } from "../nodes.ts"

it.effect("a packet with many pings gets one answer", () =>
  Effect.gen(function*() {
    const wires = new Wires()
    yield* Layer.build(Layer.provide(Swim.layer({ seeds: [] }), Layer.succeed(Wire, wires.of("a:1"))))
    wires.of("b:1").send("a:1", "members", Message.encode([1, 2, 3].map((id) => ({ kind: "ping", id, name: "a:1" }))))
    assert.deepEqual(wires.packets.map(({ to }) => to), ["a:1", "b:1"])
  }))
