import { assert, describe, it } from "vitest"
import * as Limits from "../../src/Limits.ts"
import { UnsentAnswers } from "../../src/peer/UnsentAnswers.ts"

/** A transport with room for `room` frames. `sent` has their first bytes. */
const transportOf = (room: number) => {
  const sent: Array<number> = []
  const sendUnsafe = (_peer: string, _lane: string, [frame]: ReadonlyArray<Uint8Array>) =>
    sent.length < room && sent.push(frame![0]!) > 0
  return { sent, sendUnsafe }
}

describe("answers that the transport has no room for", () => {
  it("are sent later, once, unless their deadline has passed", () => {
    const answers = new UnsentAnswers()
    for (const at of [1, 2, 3, 4]) assert.isTrue(answers.send(transportOf(0), "b", Uint8Array.of(at), at * 10))
    const [narrow, wide] = [transportOf(1), transportOf(9)]
    answers.flush(narrow, 10)
    answers.flush(wide, 10)
    answers.flush(wide, 10)
    assert.deepStrictEqual([narrow.sent, wide.sent], [[2], [3, 4]])
  })

  it("are refused while too many wait", () => {
    const answers = new UnsentAnswers()
    const frame = new Uint8Array(Limits.unsentAnswersBytesMax / 128)
    const add = () => answers.send(transportOf(0), "b", frame, 10)
    assert.strictEqual(Array.from({ length: 129 }, add).indexOf(false), 128)
    answers.flush(transportOf(1), 0)
    assert.isTrue(add())
  })
})
