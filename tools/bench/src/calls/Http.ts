/** A light HTTP client. `fetch` would take a large part of the CPU time of a rival. */
import { Effect, Schedule } from "effect"
import { Agent, request } from "node:http"
import { text } from "node:stream/consumers"
import { BenchError } from "../BenchError.ts"
import { actorStartMillis } from "../Limits.ts"

const agent = new Agent({ keepAlive: true, timeout: 2000 })

export const post = (url: string, body?: object): Promise<string> =>
  new Promise((resolve, reject) => {
    const headers = body === undefined ? {} : { "content-type": "application/json" }
    request(
      url,
      { method: "POST", agent, headers },
      (response) =>
        void text(response).then(
          (answer) => response.statusCode! < 300 ? resolve(answer) : reject(new Error(answer)),
          reject
        )
    ).on("error", reject).end(body && JSON.stringify(body))
  })

export const attempt = <A>(run: () => Promise<A>): Effect.Effect<A, BenchError> =>
  Effect.tryPromise({ try: run, catch: (cause) => new BenchError({ message: `a call has failed: ${String(cause)}` }) })

/** Repeats a step while these processes start. */
export const whenUp = (
  step: Effect.Effect<unknown, BenchError>,
  processes: ReadonlyArray<{ readonly exited: Effect.Effect<never, BenchError> }>
): Effect.Effect<unknown, BenchError> =>
  Effect.raceAllFirst([
    Effect.retry(step, Schedule.upTo(Schedule.spaced(250), { duration: actorStartMillis })),
    ...processes.map(({ exited }) => exited)
  ])
