/** Warns of a mistake in a program, once in a process for each place. `docs/reference/warnings.md` has a section for each kind. */
import { Context } from "effect"
import * as ProcessWarnings from "./ProcessWarnings.ts"
import * as AsyncContexts from "./AsyncContexts.ts"

export type Kind = "missing-await" | "crossed-limits" | "invalid-label"

export interface Breach {
  readonly kind: Kind
  /** The name of the workflow or the actor. */
  readonly type: string
  /** What has happened, and what to do. */
  readonly text: string
  /** The file and the line. */
  readonly line?: string | undefined
}

/** It gets each warning, also one that this process has printed before. A strict test has one. */
export const Listener: Context.Reference<((warning: string) => void) | undefined> = Context.Reference<
  ((warning: string) => void) | undefined
>("@dkv/actors/Breaches", { defaultValue: () => undefined })

const outsideOfBodies = (code: () => void): void => AsyncContexts.as(AsyncContexts.other, code)

export const report = (context: Context.Context<never>, { kind, line, text, type }: Breach): void => {
  const warning = `${line === undefined ? "" : `${line}: `}${text}. See docs/reference/warnings.md#${kind}`
  notify(context, warning)
  outsideOfBodies(() => ProcessWarnings.warn(`${kind} ${line ?? type}`, warning))
}

/** For a mistake that has its own line in the log. */
export const notify = (context: Context.Context<never>, warning: string): void =>
  outsideOfBodies(() => Context.get(context, Listener)?.(warning))

/** It gets each run that pauses or is blocked. A test has one. */
export const StopListener: Context.Reference<((run: Stopped) => void) | undefined> = Context.Reference<
  ((run: Stopped) => void) | undefined
>("@dkv/actors/Stops", { defaultValue: () => undefined })

export interface Stopped {
  readonly workflow: string
  readonly key: string | undefined
  readonly message: string
}

export const onStopped = (context: Context.Context<never>, run: Stopped): void =>
  outsideOfBodies(() => Context.get(context, StopListener)?.(run))
