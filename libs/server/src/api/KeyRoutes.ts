/** The routes of distkv: `GET /key/KEY`, `DELETE /key/KEY`, and `POST /key` with an object of keys and values. */
import type { Status } from "@dkv/http2"
import { Bytes } from "@dkv/protocol"
import { Effect, Layer, Predicate } from "effect"
import { isUtf8 } from "node:buffer"
import { type Answer, json, text } from "../HttpRoutes.ts"
import * as Limits from "../Limits.ts"
import { Endpoints } from "./Endpoints.ts"
import { invalid, notText } from "./Failures.ts"
import { KeyCalls } from "./KeyCalls.ts"
import { type RestCall, wrongMethod } from "./RestCall.ts"
import * as RestKeys from "./RestKeys.ts"
import * as Target from "./Target.ts"

export const layer: Layer.Layer<never, never, Endpoints | KeyCalls> = Layer.effectDiscard(
  Effect.gen(function*() {
    const keys = yield* KeyCalls
    yield* (yield* Endpoints).addRest("key", (call) => route(keys, call))
  })
)

const done = text(200, "")

const route = Effect.fnUntraced(
  function*(keys: KeyCalls["Service"], call: RestCall): Effect.fn.Return<Answer, Status.Status> {
    const key = yield* Effect.fromResult(Target.bytesOf(call.target.path.slice("/key/".length)))
    switch (call.method) {
      case "GET": {
        const { value } = yield* RestKeys.get(keys, call, key)
        return isUtf8(value) ? json(200, { [String(key)]: String(Buffer.from(value)) }) : yield* Effect.fail(notText)
      }
      case "DELETE":
        return yield* Effect.as(RestKeys.write(keys, call, { _tag: "Delete", key, end: Bytes.empty }), done)
      case "POST": {
        const body = yield* Effect.fromResult(call.json())
        const pairs = Predicate.isObject(body) && call.body.length > 0 ? Object.entries(body) : undefined
        if (pairs === undefined || !pairs.every(isPair)) {
          return yield* Effect.fail(
            invalid(`write the body as {"key": "value"}, with texts as values and no empty key`)
          )
        }
        const put = ([key, value]: [string, string]) =>
          RestKeys.write(keys, call, { _tag: "Put", key: Bytes.utf8(key), value: Bytes.utf8(value) })
        return yield* Effect.as(
          Effect.forEach(pairs, put, { concurrency: Limits.restPairsAtOnce, discard: true }),
          done
        )
      }
      default:
        return wrongMethod("GET, POST, DELETE")
    }
  }
)

const isPair = (entry: [string, unknown]): entry is [string, string] =>
  entry[0] !== "" && entry.every((part) => typeof part === "string" && part.isWellFormed())
