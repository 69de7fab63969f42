/** Reads server-sent events as dkv writes them, and resumes after the last one (HTML Standard §9.2.4 and §9.2.6). */
// @effect-diagnostics asyncFunction:off globalTimers:off
import type { Problem } from "@dkv/shards/delivery/relay/Problem"
import { errorOf, isFinal, link, pause, RequestError } from "./Retries.ts"

/** The server sends a comment every 15 s. A longer silence is a dead connection, as after the sleep of a laptop. */
const silenceMillis = 40_000

type Open = (headers: Record<string, string>, signal: AbortSignal) => Promise<Response>

/** It ends without an error when the signal is aborted. */
export const follow = <A>(
  open: Open,
  decode: (json: never) => A,
  signal: AbortSignal | undefined
): AsyncIterable<A> => ({
  [Symbol.asyncIterator]: () => {
    const left = new AbortController()
    const unlink = link(signal, left)
    const values = valuesOf(open, decode, left.signal, unlink)
    // A generator returns only after its present wait.
    return { next: () => values.next(), return: () => (left.abort(), values.return(undefined)) }
  }
})

async function* valuesOf<A>(
  open: Open,
  decode: (json: never) => A,
  signal: AbortSignal,
  onEnd: () => void
): AsyncGenerator<A> {
  try {
    for await (const data of dataOf(open, signal)) yield decode(JSON.parse(data) as never)
  } finally {
    onEnd()
  }
}

async function* dataOf(open: Open, signal: AbortSignal): AsyncGenerator<string> {
  const headers: Record<string, string> = { accept: "text/event-stream" }
  for (let failures = 0; !signal.aborted; failures++) {
    let askedMillis: number | undefined
    try {
      for await (const { data, event, id } of eventsOf(open, headers, signal)) {
        if (event === "finished" || signal.aborted) return
        if (event === "ended") {
          const problem: Problem = JSON.parse(data!)
          throw new RequestError(["unavailable", "deadline_exceeded"].includes(problem.code) ? 503 : 200, problem)
        }
        failures = 0
        if (id !== undefined) headers["last-event-id"] = id
        if (data !== undefined) yield data
      }
    } catch (error) {
      if (isFinal(error)) throw error
      if (error instanceof RequestError) askedMillis = error.retryAfterMillis
    }
    await pause(failures, signal, askedMillis)
  }
}

async function* eventsOf(
  open: Open,
  headers: Record<string, string>,
  signal: AbortSignal
): AsyncGenerator<Partial<Record<"id" | "event" | "data", string>>> {
  const connection = new AbortController()
  const close = (): void => connection.abort()
  const inTime = <A>(answer: Promise<A>): Promise<A> => {
    const timer = setTimeout(close, silenceMillis)
    return answer.finally(() => clearTimeout(timer))
  }
  const unlink = link(signal, connection)
  try {
    const response = await inTime(open({ ...headers }, connection.signal))
    if (response.status === 204) return yield { event: "finished" }
    if (!response.headers.get("content-type")?.startsWith(headers.accept!)) throw await errorOf(response)
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
    for (let rest = "";;) {
      const { done, value } = await inTime(reader.read())
      if (done) return
      const events = (rest + value).split("\n\n")
      rest = events.pop()!
      for (const event of events) yield Object.fromEntries(event.split("\n").map((line) => line.split(/: (.*)/s)))
    }
  } finally {
    unlink()
    close()
  }
}
