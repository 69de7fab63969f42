/** Requests over TLS, each on a new connection. */
import { Effect } from "effect"
import * as Https from "node:https"
import { BenchError } from "../BenchError.ts"

export interface Request {
  /** The certificate of the authority. */
  readonly ca: string
  readonly endpoint: string
  readonly path: string
  /** With a body, the request is a PUT. */
  readonly body?: string
  /** `user:password` */
  readonly auth?: string
}

/** Returns the body of the answer. Fails unless its status is a success. An interruption closes the connection. */
export const send = ({ auth, body, ca, endpoint, path }: Request): Effect.Effect<string, BenchError> =>
  Effect.callback((resume, signal) => {
    const fail = (reason: string): void =>
      resume(Effect.fail(new BenchError({ message: `${endpoint}${path}: ${reason}` })))
    const method = body === undefined ? "GET" : "PUT"
    Https.request(`https://${endpoint}${path}`, { agent: false, auth, ca, method, signal }, (answer) => {
      let text = ""
      answer.setEncoding("utf8")
        .on("data", (part) => text += part)
        .on("error", (error) => fail(error.message))
        .on("end", () => answer.statusCode! < 300 ? resume(Effect.succeed(text)) : fail(`${answer.statusCode} ${text}`))
    }).on("error", (error) => fail(error.message)).end(body)
  })
