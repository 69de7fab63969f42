/** What `dkv restore` prints about the applications that it has held. */
import * as Printable from "@dkv/base/Printable"

/** `lastWrite` is the time up to which the restored data has all writes. */
export const of = (prefixes: ReadonlyArray<string>, lastWrite: string): ReadonlyArray<string> =>
  prefixes.length === 0 ? [] : [
    `the last restored write is from ${Printable.escape(lastWrite)} or earlier. All runs and timers are held. ` +
    "Start the application, repeat the starts and events since that time, and then run:",
    ...prefixes.map((prefix) =>
      `  dkvctl workflows release --all${prefix === "actors/" ? "" : ` --prefix ${Printable.escape(prefix)}`}`
    )
  ]
