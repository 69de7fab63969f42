import { it } from "@effect/vitest"
import { expectAnswers } from "../../http/Comparing.ts"
import * as Requests from "./Requests.ts"
import { shop } from "./Shop.ts"

it("each request gets the answer that 7cf7d7e4 has given", () =>
  expectAnswers(shop, Requests.all, new URL("answers.jsonl", import.meta.url)))
