import { it } from "@effect/vitest"
import { expectAnswers } from "../../http/Comparing.ts"
import * as Requests from "./Requests.ts"
import { shop } from "./Shop.ts"

it("each request gets the answer that 7cf7d7e4 has given", () =>
  expectAnswers(shop, Requests.all, new URL("answers.jsonl", import.meta.url), {
    // The timer of a schedule is no timer of an actor.
    10: { body: { types: [{ type: "Cart", states: 1, slow: 0, blocked: 1, failed: 1 }], inbox: 1, timers: 1 } },
    // A cancelled message has not failed. So the next request does not retry it, and the count stays.
    20: { body: { items: [{ type: "Cart", id: "ann", name: "crash" }] } },
    38: { body: { runs: [{ name: "Order" }, { name: "Parcel" }], states: [{ id: "ann", state: { count: 2 } }] } }
  }))
