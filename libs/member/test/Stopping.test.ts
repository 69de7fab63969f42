import { KvReader } from "@dkv/kv"
import { StateMachine } from "@dkv/raft"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Logger } from "effect"
import * as Dkv from "../src/Dkv.ts"
import { makeDisk } from "@dkv/fixtures/Disks"
import { isUp, listOf, makeWorld, services } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"
import { runBeside } from "./StoppedExample.ts"

/** A disk whose state throws once `throws` is set. */
const makeThrowingDisk = () => {
  const disk = makeDisk()
  const fault = { throws: false }
  const state = Layer.effectContext(
    Effect.map(Layer.build(disk.parts.state!), (context) => {
      const machine = Context.get(context, StateMachine.StateMachine)
      return Context.make(KvReader, Context.get(context, KvReader)).pipe(
        Context.add(StateMachine.StateMachine, {
          ...machine,
          apply: (...applied) => fault.throws ? Effect.die(new Error("no such command")) : machine.apply(...applied)
        })
      )
    })
  )
  return { fault, disk: { ...disk, parts: { ...disk.parts, state } } }
}

describe("a member that has to stop", () => {
  it.effect("logs one error, fails calls at once with the reason, and ends the program around it", () => {
    const lines: Array<string> = []
    const logger = Logger.layer([
      Logger.make(({ logLevel, message }) => void (logLevel === "Error" && lines.push(String(message))))
    ])
    return Effect.gen(function*() {
      const { start } = yield* makeWorld
      const { disk, fault } = makeThrowingDisk()
      const member = yield* start("dkv-0", listOf(["dkv-0"]), { disk })
      yield* until(isUp(member))
      const { client, dkv } = yield* services(member)
      yield* passing(client.put("k", "v"))
      const program = yield* Effect.forkChild(runBeside(Effect.never).pipe(Effect.provideService(Dkv.Dkv, dkv)))
      fault.throws = true
      yield* passing(Effect.flip(client.put("k", "w")))
      assert.strictEqual(yield* passing(Fiber.join(program)), 1)

      const { message } = yield* Effect.flip(dkv.stopped)
      assert.match(message, /failed to apply entry \d+ .*: no such command\. Start the member again/)
      assert.deepStrictEqual(lines, [`dkv-0 has stopped: ${message}`])
      // No time passes here.
      for (const call of [
        Effect.asVoid(client.put("k", "x")),
        Effect.asVoid(client.get("k"))
      ]) {
        const error = yield* Effect.flip(call)
        assert.strictEqual(error.reason, "Unavailable")
        assert.include(error.message, message)
      }
      assert.strictEqual((yield* client.members({ stale: true })).members.length, 1)
    }).pipe(Effect.provide(logger))
  })
})
