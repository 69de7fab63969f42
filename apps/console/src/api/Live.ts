/**
 * Keeps data current by reading it again. A watch of a busy folder would cost the member as much as the writes themselves. A reading
 * costs one page, and also proves that the member is in touch with its cluster.
 */
import { useEffect, useState } from "preact/hooks"
import * as Limits from "../Limits.ts"
import * as Rest from "./Rest.ts"
import * as Session from "./Session.ts"
import { Store } from "./Store.ts"

export interface Live<A> {
  readonly reading?: { readonly data: A; readonly millis: number }
  /** Of the latest attempt. */
  readonly error?: Error
  /** The latest attempt has failed, or is late. */
  readonly isOld: boolean
}

const refreshes = new Store<"change" | "return">("return")

/** Makes the views read again: after a change of the user, or when the user or the member has returned. */
export const refresh = (after: "change" | "return"): void => refreshes.set(after)

document.addEventListener("visibilitychange", () => refresh("return"))
Session.state.listen(() => refresh("return"))

/** `name` says what `load` reads. With another name, the data of the earlier one is gone at once. A hidden tab reads nothing. */
export const useLive = <A>(
  name: string,
  load: (previous: A | undefined) => Promise<A>,
  everyMillis: number = Limits.pollMillis
): Live<A> => {
  const [shown, show] = useState<Live<A> & { readonly name: string }>()
  useEffect(() => poll(load, everyMillis, (live) => show({ ...live, name })), [name])
  return shown?.name === name ? shown : { isOld: false }
}

export const useRest = <A>(path: string, query: Rest.Query = {}, everyMillis?: number): Live<A> =>
  useLive(path + Rest.queryOf(query), () => Rest.get<A>(path, query), everyMillis)

/** Returns the function that ends it. */
const poll = <A>(
  load: (previous: A | undefined) => Promise<A>,
  everyMillis: number,
  show: (live: Live<A>) => void
): () => void => {
  let live: Live<A> = { isOld: false }
  let state: "idle" | "reading" | "outdated" | "ended" = "idle"
  let next: ReturnType<typeof setTimeout> | undefined
  let late: ReturnType<typeof setTimeout> | undefined

  const read = (): void => {
    if (state === "reading") state = "outdated"
    if (state !== "idle" || document.hidden || Session.state.value !== "open") return
    clearTimeout(next)
    state = "reading"
    const begun = performance.now()
    void load(live.reading?.data).then(
      (data): Live<A> => ({ reading: { data, millis: Date.now() }, isOld: false }),
      (error: Error): Live<A> => ({ ...!isFinal(error) && live, error, isOld: true })
    ).then((result) => {
      if (state === "ended") return
      next = setTimeout(read, state === "outdated" ? 0 : begun + everyMillis - performance.now())
      state = "idle"
      show(live = result)
      clearTimeout(late)
      late = setTimeout(() => show(live = { ...live, isOld: true }), everyMillis + Limits.lateMillis)
    })
  }

  read()
  // No change in the console starts an application, so its search need not run after one.
  const stop = refreshes.listen(() => (refreshes.value === "return" || everyMillis < Limits.searchPollMillis) && read())
  return () => {
    state = "ended"
    clearTimeout(next)
    clearTimeout(late)
    stop()
  }
}

/** The data is gone, or the user may no longer see it. */
const isFinal = (error: Error): boolean => error instanceof Rest.RestError && [403, 404].includes(error.status)
