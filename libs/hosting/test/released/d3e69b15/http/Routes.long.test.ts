import { it } from "@effect/vitest"
import { expectAnswers } from "../../http/Comparing.ts"
import * as Requests from "./Requests.ts"
import { shop } from "./Shop.ts"

const changed = {
  // The key of a run comes again with another payload.
  93: { status: 409, body: { code: "aborted" } },
  135: { status: 409, body: { code: "aborted" } }
}

it("each request gets the answer that d3e69b15 has given", () =>
  expectAnswers(shop, Requests.all, new URL("answers.jsonl", import.meta.url), changed))
