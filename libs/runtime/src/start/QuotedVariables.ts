/** The prefix from a variable that has kept its quotes. `Quotes` of `@dkv/cli` has the rule. */
import { Quotes } from "@dkv/cli/internal"
import type { Client, ClientError } from "@dkv/client"
import { Effect, Option, Result } from "effect"
import * as Options from "../Options.ts"
import { Layout } from "@dkv/shards/storage/Layout"

type Service = Client.Client["Service"]

/** The string as it is written if an application has used that prefix, and else without its quotes and blanks. */
export const prefixOf = Effect.fnUntraced(function*(
  client: Service,
  written: string
): Effect.fn.Return<string, ClientError> {
  const stripped = Quotes.strip(written)
  for (const prefix of new Set([written, written.trim()])) {
    const checked = Options.check({ prefix }, false)
    if (prefix === stripped || Result.isFailure(checked)) continue
    const settings = yield* client.get(new Layout(checked.success.prefix).settings).pipe(
      Effect.catchIf(({ detail }) => detail === "PermissionDenied", () => Effect.succeedNone)
    )
    if (Option.isSome(settings)) return prefix
  }
  return stripped
})

/** The options with the prefix that `DKV_ACTORS_PREFIX` means. `given` are those of the program, and `options` have the variables too. */
export const withPrefix = Effect.fnUntraced(function*(
  client: Service,
  given: Options.CallerOptions,
  options: Partial<Options.Options>
): Effect.fn.Return<Partial<Options.Options>, ClientError> {
  const written = options.prefix
  if (written === undefined || written === given.prefix) return options
  const prefix = yield* prefixOf(client, written)
  if (prefix !== Quotes.strip(written)) {
    yield* Effect.logWarning(
      `the quotes in DKV_ACTORS_PREFIX count as part of its value, because the store has an application at ${written}. ` +
        "Keep them in all its processes"
    )
  }
  return { ...options, prefix: prefix.trim() || given.prefix }
})
