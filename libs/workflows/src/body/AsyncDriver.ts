/** What only the driver of an async function knows, because a promise cannot be interrupted. */
import type { Doubt } from "../core/State.ts"
import type { InterruptMode } from "../journal/Format.ts"

export interface AsyncDriver {
  /** The function has gone as far as it can. Returns why its run must pause, if it must. */
  readonly onRest: () => string | undefined
  /** Why it may have returned by mistake. */
  readonly doubts: () => ReadonlyArray<Doubt>
  /** Whether its code has used this single event. */
  readonly hasUsed: (event: string) => boolean
  /** The keys of the waits whose results it has not used. */
  readonly unread: () => ReadonlyArray<string>
  /** The option `onInterrupt` of its workflow. */
  readonly onInterrupt: InterruptMode | undefined
  /** Rejects all that it awaits. Unless it `mayAsk`, its run pauses if it then asks for anything. */
  readonly throwInterrupt: (mayAsk: boolean) => void
  /** It has gone as far as it can after that. Returns what its turn goes on with: `end`, unless it still works. */
  readonly whileCatching: (end: () => void) => (() => void) | undefined
  /** Where it has asked for the open step with this digest, if that is known. */
  readonly lineOf: (digest: string | undefined) => string | undefined
  /** Its branches get no further result. */
  readonly close: () => void
}

export const choiceOfMode: string =
  `To run that code, give the workflow onInterrupt: "throw". To run only its undos, write "undo". ` +
  "For this run, call dkvctl workflows interrupt with --mode throw or --mode undo"
