import { it } from "@effect/vitest"
import { expectAnswers } from "../../http/Comparing.ts"
import * as Requests from "./Requests.ts"
import { shop } from "./Shop.ts"

const changed = {
  // An idempotency key comes again with another payload.
  117: { status: 409, body: { code: "aborted" } }
}

it("each request gets the answer that d3e69b15 has given", () =>
  expectAnswers(shop, Requests.all, new URL("answers.jsonl", import.meta.url), changed))
