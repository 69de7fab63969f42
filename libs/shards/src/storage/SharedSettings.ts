/** The settings that all processes of a prefix must share. The first one writes them. */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Effect, Option, Schema } from "effect"
import { randomBytes } from "node:crypto"
import { ActorsError } from "../base/errors/ActorsError.ts"
import type { Layout } from "./Layout.ts"
import * as Records from "./Records.ts"
import type { Store } from "./Store.ts"

/** The layout of this version. A higher number is all that a new layout needs for its takeover (`takeover/Takeover.ts`). */
export const knownLayout = 6

/** That of 0.4.0. This version works beside no older process. */
export const oldestLiveLayout = 5

const SharedSettings = Schema.Struct({
  /** The layout of the runners that may own shards. It is 1 for the layouts 1 to 4. */
  layout: Schema.Int,
  /** The revision at which layout 5 has begun, if a later layout has taken over from it. */
  layout5Since: Schema.optionalKey(Schema.Int),
  shardsPerGroup: Schema.Int,
  /** Connections between runners begin with it. So only those who may read the prefix can call its entities. */
  secret: Schema.String
})

export type SharedSettings = typeof SharedSettings.Type

export const decode = ({ value }: Client.KeyValue): Option.Option<SharedSettings> => decodeText(Client.text(value))

const decodeText = Schema.decodeUnknownOption(Schema.fromJsonString(SharedSettings))

/** A process goes on if its settings were deleted or overwritten by hand. */
export const layoutIn = (stored: Option.Option<Client.KeyValue>): number =>
  Option.getOrUndefined(Option.flatMap(stored, decode))?.layout ?? knownLayout

/** What was written before this revision is of the layouts 1 to 4. Only the first process and a takeover write the settings. */
export const layout5Since = (stored: Option.Option<Client.KeyValue>): number => {
  if (Option.isNone(stored)) return 0
  if (layoutIn(stored) < 5) return Infinity
  return Option.getOrUndefined(decode(stored.value))?.layout5Since ?? stored.value.modRevision
}

/** The settings as a takeover writes them. */
export const raised = (stored: Client.KeyValue): SharedSettings => {
  const settings = Option.getOrThrow(decode(stored))
  return { ...settings.layout === 5 && { layout5Since: stored.modRevision }, ...settings, layout: knownLayout }
}

export const newerMessage = ({ prefix }: Layout): string =>
  `the prefix ${prefix} was written by a newer dkv: upgrade this program`

/** @param keepsLayout this process is a runner that must not take over from an older layout */
export const agree = Effect.fnUntraced(function*(
  { client, layout }: Store,
  shardsPerGroup: number,
  keepsLayout: boolean
): Effect.fn.Return<SharedSettings, ActorsError | ClientError> {
  const own: SharedSettings = { layout: knownLayout, shardsPerGroup, secret: randomBytes(32).toString("hex") }
  const outcome = yield* client.transact({
    if: [Transaction.isMissing(layout.settings)],
    then: {
      put: Transaction.put(layout.settings, Records.encode(own)),
      listed: Transaction.put(layout.runsAreListed, "0")
    },
    else: { stored: Transaction.get(layout.settings) }
  })
  if (outcome.succeeded) return own
  const stored = Option.flatMap(outcome.results.stored, decode)
  const refuse = (why: string) => new ActorsError({ message: `the prefix ${layout.prefix} ${why}` })
  if (Option.isNone(stored)) return yield* refuse("has keys of another program: choose another prefix")
  if (stored.value.layout > knownLayout) return yield* new ActorsError({ message: newerMessage(layout) })
  if (stored.value.layout < knownLayout && keepsLayout) {
    return yield* refuse(
      "has data of an older dkv, and DKV_KEEP_LEVEL is set. This runner would upgrade that data for good, so the only way " +
        "back is a backup: save one with dkvctl backup save, and then start without DKV_KEEP_LEVEL"
    )
  }
  if (stored.value.shardsPerGroup !== shardsPerGroup) {
    return yield* refuse(
      `has ${stored.value.shardsPerGroup} shards per group, and this process has ${shardsPerGroup}: ` +
        "give it the same number, because the number decides where each entity lives"
    )
  }
  return stored.value
})
