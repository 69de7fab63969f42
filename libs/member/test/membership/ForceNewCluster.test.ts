import { makeDisk } from "@dkv/fixtures/Disks"
import { listOf, makeWorld, services, stop } from "@dkv/fixtures/Members"
import { passing } from "@dkv/fixtures/VirtualTime"
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"

it.effect("--force-new-cluster on a member with data names dkv recover", () => {
  const warnings: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => void (logLevel === "Warn" && warnings.push(String(message))))
  return Effect.gen(function*() {
    const { start } = yield* makeWorld
    const disk = makeDisk()
    for (const forceNewCluster of [false, true]) {
      const member = yield* start("a", listOf(["a"]), { disk, forceNewCluster })
      yield* passing(services(member))
      yield* stop(member)
    }
    assert.match(warnings.join(), /^--force-new-cluster has no effect.*dkv recover$/)
  }).pipe(Effect.provide(Logger.layer([logger])))
})
