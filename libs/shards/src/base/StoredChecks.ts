/** `checkStored` builds the layer of a program. Its workers must take no job meanwhile. */
import { Context } from "effect"

export const IsChecking: Context.Reference<boolean> = Context.Reference<boolean>("@dkv/actors/IsChecking", {
  defaultValue: () => false
})
