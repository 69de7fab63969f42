import { assert, it } from "@effect/vitest"
import { EventEmitter } from "node:events"
import type { IncomingMessage, ServerResponse } from "node:http"
import { Socket } from "node:net"
import { HttpTimeouts } from "../../src/http/HttpTimeouts.ts"
import * as Limits from "../../src/Limits.ts"

it("a stream of HTTP/1.1 ends if its client takes nothing for a minute, but not if it is idle or slow", () => {
  const [timeouts, socket] = [new HttpTimeouts(), new Socket()]
  const response = Object.assign(new EventEmitter(), { writableNeedDrain: false })
  let isOver = false
  timeouts.open(socket, () => void (isOver = true))
  timeouts.begin({ socket, complete: true } as IncomingMessage, response as ServerResponse)
  const isOverAfter = (share: number): boolean => {
    for (let millis = 0; millis < share * Limits.httpRequestMillis; millis += Limits.httpCheckMillis) timeouts.look("")
    return isOver
  }
  assert.isFalse(isOverAfter(2))
  response.writableNeedDrain = true
  assert.isFalse(isOverAfter(0.9))
  response.emit("drain")
  assert.isFalse(isOverAfter(0.9))
  assert.isTrue(isOverAfter(0.2))
})
