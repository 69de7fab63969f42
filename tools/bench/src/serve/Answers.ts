/** Starts a run of `Answer`, and reads all its tokens. */
import type { Application } from "@dkv/hosting/promise"
import { randomUUID } from "node:crypto"
import * as Limits from "../Limits.ts"
import { Answer, Go, ready, Tokens } from "./Features.ts"

export const read = async (app: Application): Promise<void> => {
  const id = randomUUID()
  await app.start(Answer, { id, historyKilobytes: 0 })
  let count = 0
  for await (const { value } of app.read(Answer, id, Tokens)) {
    if (value === ready) await app.emit(Answer, id, Go)
    else count++
  }
  expectAllTokens(count)
}

/** Returns the size of the server-sent events for a reader that has the history already. */
export const readOverHttp = async (app: Application, endpoint: string, historyKilobytes: number): Promise<number> => {
  const id = randomUUID()
  await app.start(Answer, { id, historyKilobytes })
  let after = ""
  for await (const { position, value } of app.read(Answer, id, Tokens)) {
    after = position
    if (value === ready) break
  }
  const response = await fetch(`http://${endpoint}/v1/actors/stream/Answer/${id}/Tokens?after=${after}`)
  await app.emit(Answer, id, Go)
  const events = await response.text()
  expectAllTokens(events.split(`"value":`).length - 1)
  return Buffer.byteLength(events)
}

const expectAllTokens = (count: number): void => {
  if (count !== Limits.streamTokens) throw new Error(`a reader has got ${count} of ${Limits.streamTokens} tokens`)
}
