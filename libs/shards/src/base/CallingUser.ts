import { Context } from "effect"

/** The user for whom this fiber calls, sends and starts. The handler or the run can read that name, and does not pass it on. */
export const CallingUser: Context.Reference<string | undefined> = Context.Reference<string | undefined>(
  "@dkv/actors/OnBehalf",
  {
    defaultValue: () => undefined
  }
)
