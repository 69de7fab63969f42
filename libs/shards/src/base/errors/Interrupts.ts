/** Tells the result of an interrupted run from the interrupt of the fiber that waits for it, as when its client closes. */
import { Cause, Context } from "effect"

const IsStored = Context.Reference<boolean>("@dkv/actors/IsStoredInterrupt", { defaultValue: () => false })

export const stored = (): Cause.Interrupt => Cause.makeInterruptReason().annotate(Context.make(IsStored, true))

export const isStored = (cause: Cause.Cause<unknown>): boolean => Context.get(Cause.annotations(cause), IsStored)
