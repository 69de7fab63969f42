/** `clear` cancels the timers of its actor. */
import { Effect, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { expect, it } from "vitest"
import { Actor } from "../../src/index.ts"
import { actor, Failure } from "../../src/promise.ts"
import { keysOf, open } from "./Programs.ts"

const start = async () => {
  const bills: Array<string> = []
  const Account = actor("Account", {
    initial: 0,
    calls: {
      async open(self, names: Array<string>): Promise<void> {
        for (const name of names) await self.timer(Account, name).every("1 day").bill(name)
      },
      bill(self, name: string) {
        bills.push(name)
        if (name === "last") self.clear()
      },
      close(self, fails: boolean) {
        self.clear()
        if (fails) throw new Failure("no")
      },
      async renew(self): Promise<void> {
        await self.timer(Account, "before").after("1 hour").bill("before")
        self.clear()
        await self.timer(Account, "kept").every("1 day").bill("kept")
      }
    }
  })
  const { keys, layer } = keysOf()
  const app = await open({ actors: [Account], layer })
  return { app, bills, keys, ann: app.call(Account, "ann"), send: app.send(Account, "ann") }
}

it("a clear cancels all timers and leaves no key, unless its handler fails", async () => {
  const { ann, app, bills, keys } = await start()
  await ann.open(["a"])
  await expect(ann.close(true)).rejects.toThrow("no")
  await app.skip("25 hours")
  await ann.close(false)
  expect(await keys("timer/", "shard/", "request/")).toEqual([])
  await ann.open(["last"])
  await app.skip("5 days")
  expect(bills).toEqual(["a", "last"])
})

it("a timer that is set after the clear stays, and so does a delayed message", async () => {
  const { ann, app, bills, send } = await start()
  await ann.open(["old", "kept"])
  await send.bill("sent", { delay: "2 hours" })
  await ann.renew()
  await app.skip("25 hours")
  expect(bills).toEqual(["sent", "kept"])
})

it("a clear cancels 600 timers", async () => {
  const { ann, app, bills, keys } = await start()
  for (const batch of "abc") await ann.open(Array.from({ length: 200 }, (_, at) => batch + at))
  await ann.close(false)
  await app.skip("25 hours")
  expect([bills, await keys("timer/", "shard/", "request/")]).toEqual([[], []])
})

it("with Effect, it also cancels the timers without a name", async () => {
  const rung: Array<string> = []
  const calls = [Rpc.make("Set"), Rpc.make("Renew"), Rpc.make("Ring", { payload: { text: Schema.String } })]
  const Alarm = Actor.make("Alarm", { state: Schema.Null, initial: null, calls })
  const layer = Alarm.toLayer((self) => {
    const ring = (text: string) => self.after("1 hour").Ring({ text })
    return {
      Set: () => Effect.andThen(ring("old"), self.timer("a").after("1 hour").Ring({ text: "named" })),
      Renew: () => Effect.all([ring("before"), self.clear, ring("after")], { discard: true }),
      Ring: ({ text }) => Effect.sync(() => void rung.push(text))
    }
  })
  const app = await open({ actors: [{ effect: Alarm, layer }] })
  await app.call(Alarm, "one").Set()
  await app.call(Alarm, "one").Renew()
  await app.skip("2 hours")
  expect(rung).toEqual(["after"])
})
