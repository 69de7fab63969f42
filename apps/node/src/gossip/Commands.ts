/** `dkv gossip`. It is a command line of its own, without the flags of a Raft member. */
import { Arguments } from "@dkv/cli"
import { Failure, KeyPairs, Params, Screen, ScreenError, UsageError as ClientUsageError } from "@dkv/ctl/gossip"
import type { NodeServices } from "@effect/platform-node"
import { Console, Effect, Result } from "effect"
import { Command, type GlobalFlag } from "effect/cli"
import { gossipSummary } from "../Command.ts"
import * as Log from "../Log.ts"
import { UsageError } from "../Settings.ts"
import { version } from "../Version.ts"
import { agent, sync } from "./Agent.ts"
import * as Control from "./Control.ts"
import { group, path } from "./Group.ts"
import * as Words from "./Words.ts"

const keygen = Command.make("keygen", {
  private: path("priv", "File for the private key", "root.pem"),
  public: path("public", "File for the public key", "root_key.pem"),
  type: Params.keyType
}, ({ type, ...paths }) => KeyPairs.generate("simple", type, [paths])).pipe(
  Params.help("Make a key pair", "No file is overwritten.")
)

const command = Command.make("dkv").pipe(Command.withSubcommands([
  group.pipe(Command.withSubcommands([agent, sync, keygen, Control.command]), Params.help(gossipSummary))
]))

/** Returns the exit code. */
export const run: (
  args: ReadonlyArray<string>,
  builtIns: ReadonlyArray<GlobalFlag.BuiltIn>
) => Effect.Effect<number, { readonly _tag: string }, NodeServices.NodeServices> = Effect.fnUntraced(
  function*(args, builtIns) {
    const sorted = Arguments.sort(command, Words.normalize(args), builtIns)
    if (Result.isFailure(sorted)) return yield* new UsageError({ message: sorted.failure })
    const result = yield* Command.runWith(command, { version })(sorted.success.args).pipe(
      Effect.provide([Screen.layer, Log.layer("warn")]),
      Effect.result
    )
    if (Result.isSuccess(result)) return 0
    const error = result.failure
    if (error instanceof ScreenError && error.isReaderGone === true) return 0
    if (error instanceof Failure) return yield* Effect.as(Console.error(`dkv: ${error.message}`), error.exitCode)
    return yield* Effect.fail(error instanceof ClientUsageError ? new UsageError({ message: error.message }) : error)
  }
)
