/** The program that wrote `answers.jsonl`. `../../README.md` says how to run it. */
import { record } from "../../http/Recording.ts"
import * as Requests from "./Requests.ts"
import { shop } from "./Shop.ts"

await record(shop, Requests.all, process.argv[2]!)
