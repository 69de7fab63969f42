/** Whether this member has lost its data, and has not got it back yet. Other members must not take it for a source then. */
import { Context } from "effect"

export const IsIncomplete: Context.Reference<() => boolean> = Context.Reference<() => boolean>(
  "@dkv/gossip/IsIncomplete",
  { defaultValue: () => () => false }
)
