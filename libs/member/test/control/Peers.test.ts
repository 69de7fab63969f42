import { Control, MemoryNetwork, PeerPortMemory } from "@dkv/transport"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { version } from "../../src/control/ControlMessage.ts"
import * as Peers from "../../src/control/Peers.ts"

const asker = Control.Control.layer.pipe(
  Layer.provide(PeerPortMemory.layer({ address: "asker" })),
  Layer.provideMerge(MemoryNetwork.MemoryNetwork.layer)
)

it.effect("a member counts as starting while its port is open and serves no requests", () =>
  Effect.gen(function*() {
    const silence = Effect.flip(
      Peers.ask("other", { _tag: "Probe", version, name: "a", memberId: "1".repeat(16) }, 1000)
    )
    assert.isFalse((yield* silence).isStarting)
    yield* Layer.build(PeerPortMemory.layer({ address: "other" }))
    assert.isTrue((yield* silence).isStarting)
  }).pipe(Effect.provide(asker)))
