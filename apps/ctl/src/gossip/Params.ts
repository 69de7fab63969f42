/** The flags that several gossip commands have, and the short forms that `dkv gossip` uses. */
import type { Flag } from "effect/cli"
import { textOr, toggle } from "../Params.ts"

export { help, optional, text, textOr, toggle } from "../Params.ts"

export const keyType: Flag.Flag<string> = textOr(
  "type",
  "ed25519|rsa",
  "Type of the keys; rsa has 3072 bits",
  "ed25519"
)

export const dryRun: Flag.Flag<boolean> = toggle("dry-run", "Only list the keys, and change nothing")

export const watch: Flag.Flag<boolean> = toggle("watch", "Go on, and print each key that is added, updated or removed")
