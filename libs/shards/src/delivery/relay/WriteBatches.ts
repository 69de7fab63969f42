/** Collects JSON strings into batches while a write is under way. Those for one receiver then share a write, as a JSON array. */
import { Effect, Queue, type Scope } from "effect"
import * as Limits from "../../base/Limits.ts"

interface Item<To, E> {
  readonly to: To
  readonly text: string
  readonly resume: (written: Effect.Effect<void, E>) => void
}

export type Write<To, E> = (to: To, text: string) => Effect.Effect<void, E>

/** An interrupt removes a string that still waits. So requests that time out during an outage do not pile up, or run after it. */
export const make = Effect.fnUntraced(
  function*<To, E>(write: Write<To, E>): Effect.fn.Return<Write<To, E>, never, Scope.Scope> {
    const [waiting, filled] = [new Set<Item<To, E>>(), yield* Queue.dropping<void>(1)]
    const takeAll = Effect.map(Queue.take(filled), () => {
      const all = [...waiting]
      waiting.clear()
      return all
    })
    const flush = (batch: ReadonlyArray<Item<To, E>>): Effect.Effect<void> =>
      Effect.map(
        Effect.exit(write(batch[0]!.to, `[${batch.map(({ text }) => text).join(",")}]`)),
        (exit) => batch.forEach(({ resume }) => resume(exit))
      )
    yield* takeAll.pipe(
      Effect.flatMap((all) => Effect.forEach(batchesOf(all), flush, { concurrency: "unbounded" })),
      Effect.forever,
      Effect.forkScoped
    )
    return (to, text) =>
      Effect.callback((resume) => {
        const item = { to, text, resume }
        waiting.add(item)
        Queue.offerUnsafe(filled, undefined)
        return Effect.sync(() => waiting.delete(item))
      })
  }
)

const batchesOf = <To, E>(all: ReadonlyArray<Item<To, E>>): Array<Array<Item<To, E>>> => {
  const batches: Array<Array<Item<To, E>>> = []
  for (const items of Map.groupBy(all, ({ to }) => to).values()) {
    let room = 0
    for (const item of items) {
      const bytes = Buffer.byteLength(item.text) + 1
      if (bytes > room) {
        batches.push([])
        room = Limits.relayedBytesMax
      }
      batches.at(-1)!.push(item)
      room -= bytes
    }
  }
  return batches
}
