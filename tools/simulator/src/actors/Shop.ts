/** Purchases that pay at the bank, in several releases. The payload of a purchase lists its parts, so each has another shape. */
import { type Actors, Workflows } from "@dkv/hosting"
import { Effect, Layer, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { type Bank, Declined } from "./Bank.ts"
import { Approval, Journal, journalOf } from "./Program.ts"

export const parts = ["loop", "limit", "rate", "child", "stock", "race", "sleep", "decline", "voucher"] as const
export type Part = (typeof parts)[number]

/** The releases that are rolled back. */
export const mistakes = ["a required field", "a renamed step", "a missing workflow", "a defect"] as const

/** `next` adds a payment behind a marker. */
export type Release = "first" | "next" | (typeof mistakes)[number]

const payload = {
  id: Schema.String,
  /** The stages follow each other, and the parts of one run in parallel. */
  stages: Schema.Array(Schema.Array(Schema.Literals(parts))),
  waitMillis: Schema.Int,
  /** It counts down to 0, with `continueWith`. */
  round: Schema.Int
}

const shared = { error: Declined, idempotencyKey: ({ id }: { readonly id: string }) => id }

export const Purchase = Workflows.configure(Workflow.make("Purchase", { ...shared, payload }), { onError: "fail" })
const WithCoupon = Workflow.make("Purchase", { ...shared, payload: { ...payload, coupon: Schema.String } })
const Delivery = Workflow.make("Delivery", { ...shared, payload: { id: Schema.String }, success: Schema.String })

export type Payload = typeof Purchase.payloadSchema.Type

/** What the bodies of one round have seen, on any runner. Mutable. */
export interface Round {
  /** Its journal has the deposit and the call after it. */
  isConfirmed: boolean
  /** The same at its first replay on each release. */
  readonly wasConfirmed: Partial<Record<Release, boolean>>
  /** It has met a defect at the end of its journal, which is a real failure. */
  mayDie: boolean
  /** A payment has won its race. One that loses is refunded. */
  hasTip?: boolean
  /** A body has got the result of the activity that redeems a voucher. */
  hasVoucher?: boolean
}

export interface Outside {
  readonly bank: Bank
  /** By `nameOf`. */
  readonly rounds: Map<string, Round>
}

/** The lane of a round. Its payments and its other lanes begin with this and a dot. */
export const nameOf = ({ id, round }: Pick<Payload, "id" | "round">): string => `${id}.${round}`

export const layer = (outside: Outside, release: Release): Layer.Layer<never, never, Actors.Services> => {
  const body = (payload: Payload) => purchase(outside, release, payload)
  const delivery = Delivery.toLayer(({ id }) =>
    Effect.tap(charge(outside.bank, "postage", id), Workflows.sleep("drive", 300))
  )
  if (release === "a missing workflow") return Purchase.toLayer(body)
  return Layer.merge(delivery, release === "a required field" ? WithCoupon.toLayer(body) : Purchase.toLayer(body))
}

const timeout = 1000

/** How long the activity of a voucher goes on after the bank has answered. A crash in this time leaves no record of it. */
export const voucherMillis = 1500

const charge = (bank: Bank, step: string, purpose: string, limit?: Workflows.Limit) =>
  Workflows.step(step, ({ key }) => bank.charge(key, purpose), {
    success: Schema.String,
    timeout,
    limit,
    undo: (receipt, { key }) => bank.refund(key, receipt)
  })

const append = (how: "call" | "send", lane: string, number: number): Effect.Effect<unknown, never, Actors.Services> =>
  Effect.orDie(Journal[how](journalOf(lane)).Append({ lane, number }))

const purchase = Effect.fnUntraced(function*({ bank, rounds }: Outside, release: Release, payload: Payload) {
  const name = nameOf(payload)
  const round: Round = rounds.get(name) ??
    { isConfirmed: false, wasConfirmed: {}, mayDie: false }
  rounds.set(name, round)
  const isOld = round.wasConfirmed[release] ??= round.isConfirmed
  const addPayment = (step: string) => charge(bank, step, `${name}.${step}`)

  // A run that recorded the new name would need this release for ever.
  yield* charge(bank, release === "a renamed step" && isOld ? "advance" : "deposit", `${name}.deposit`)
  if (release === "a defect") {
    round.mayDie ||= !round.isConfirmed
    return yield* Effect.die("a careless release")
  }
  if (release === "next" && (yield* Workflows.since("fee"))) yield* addPayment("fee")

  if ((yield* append("call", name, 1)) === `${name}=1`) round.isConfirmed = true
  for (const stage of payload.stages) {
    yield* Effect.forEach(stage, (part) => perform(bank, round, part, `${name}.${part}`), { concurrency: "unbounded" })
  }
  yield* append("send", name, 2)
  if (payload.round > 0) return yield* Workflows.continueWith(Purchase, { ...payload, round: payload.round - 1 })
  yield* Workflows.wait(Approval, { timeout: `${payload.waitMillis} millis` })
})

/** The payments that a round needs for its success. One that has lost a race need not take place. */
export const purposesOf = (payload: Payload): ReadonlyArray<string> =>
  ["deposit", ...payload.stages.flat().flatMap((part) => purposes[part] ?? [])].map((purpose) =>
    `${nameOf(payload)}.${purpose}`
  )

const purposes: Partial<Record<Part, ReadonlyArray<string>>> = {
  loop: ["loop.a1", "loop.a2", "loop.b1", "loop.b2"],
  limit: ["limit"],
  rate: ["rate"],
  child: ["child"],
  voucher: ["voucher"]
}

const perform = Effect.fnUntraced(function*(bank: Bank, round: Round, part: Part, id: string) {
  switch (part) {
    case "loop":
      // The branches share the name of their steps, so the order of the results decides the numbers.
      return yield* Effect.forEach(
        ["a", "b"],
        (branch) => Effect.forEach([1, 2], (item) => charge(bank, "item", `${id}.${branch}${item}`)),
        { concurrency: 2 }
      )
    case "limit":
      return yield* charge(bank, part, id, { key: "terminal", concurrent: 1 })
    case "rate":
      return yield* charge(bank, part, id, { key: "gateway", concurrent: 3, perMinute: 120 })
    case "child":
      return yield* Purchase.withCompensation(
        Delivery.execute({ id }),
        (receipt) => Workflows.step("recall", ({ key }) => bank.refund(key, receipt), { timeout })
      )
    case "voucher": {
      const redeem = Effect.eventually(Effect.timeout(bank.charge(id, id), timeout))
      yield* Purchase.withCompensation(
        Activity.make({
          name: "redeem",
          success: Schema.String,
          execute: Effect.tap(redeem, Effect.sleep(voucherMillis))
        }),
        (receipt) => Workflows.step("reissue", ({ key }) => bank.refund(key, receipt), { timeout })
      )
      return round.hasVoucher = true
    }
    case "stock":
      return yield* Purchase.withCompensation(
        append("call", id, 1),
        () => Effect.andThen(Workflows.sleep("restock", 600), append("send", id, 2))
      )
    case "race":
      return yield* Effect.map(
        Effect.race(charge(bank, "tip", id), Workflows.sleep("patience", 150)),
        (receipt) => round.hasTip = receipt === id
      )
    case "sleep":
      return yield* Workflows.sleep("pack", 1200)
    case "decline":
      return yield* Workflows.step("check", Effect.delay(new Declined(), 100), { error: Declined })
  }
})
