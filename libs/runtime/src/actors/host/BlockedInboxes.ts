/**
 * Reports a blocked inbox to the hook of the program. In a rolling deploy, an old runner is blocked by what a new one has written, and
 * that ends by itself. So a runner first asks all runners whether their code can handle the message.
 */
import { Client } from "@dkv/client"
import { Array as Arr, Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { Changes } from "@dkv/shards/storage/Changes"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import type { Answer, Message } from "@dkv/shards/storage/encoding/Message"
import { shardOf } from "@dkv/shards/storage/Layout"
import * as Reserve from "@dkv/shards/storage/space/Reserve"
import * as Warnings from "@dkv/shards/base/Warnings"
import { listIsFull } from "./FailedMessages.ts"
import type { Behaviour } from "./Instance.ts"
import type { Call, Sent, Stall } from "./Job.ts"
import * as MessageTroubles from "./MessageTroubles.ts"
import type { Surroundings as Base } from "./PausedInboxes.ts"

export interface Surroundings extends Base {
  readonly behaviours: ReadonlyMap<string, Behaviour>
  readonly shardsPerGroup: number
}

/** The name of the call that asks. Its input is the message. */
export const question = "dkv/CanHandle"

/** Call it after each try of a blocked message. */
export const report = Effect.fnUntraced(
  function*(around: Surroundings, job: Sent, { reason, since }: Stall) {
    const { commits, now, sender } = around
    const age = now() - since
    if (!sender.troubles.hasHook || job.isReported === true || age < Limits.blockedReportMillis) return
    const mayBeRollout = reason !== Reserve.refusal && reason !== listIsFull && age < Limits.rolloutMillis
    if (mayBeRollout && (yield* mayRunElsewhere(around, job))) return
    const changes = new Changes()
    const stop = { status: "blocked", name: job.message.name, error: reason, isDeclared: false } as const
    MessageTroubles.report(sender, changes, job.entry.record, stop)
    yield* commits.commit(changes, job.entry.mailbox.shard.name)
    job.isReported = true
  },
  Effect.catch((error) => Warnings.warn(error, `could not report a blocked inbox, and tries again: ${error.message}`))
)

/** Answers whether this runner can read the message and the state of its actor. It runs no handler. */
export const answer = ({ behaviours, load, sender }: Surroundings, call: Call): void => {
  const behaviour = behaviours.get(call.address.entityType)
  const reply = (output: boolean): void => call.answer(JSON.stringify({ output } satisfies Answer))
  if (behaviour === undefined) return reply(false)
  const key = sender.store.layout.state(call.address)
  load([key], (found) => {
    const stored = found.get(key)
    const payload = Codecs.payloadOf(behaviour.calls, call.message.input as Message)
    const reading = Effect.andThen(payload, behaviour.state.open(stored && Client.text(stored.value)))
    Effect.runForkWith(behaviour.context)(reading).addObserver(({ _tag }) => reply(_tag === "Success"))
  })
}

/** A call reaches a runner through one of its shards. One that does not answer is asked again after the next try. */
const mayRunElsewhere = (
  { now, sender: { owners, troubles }, shardsPerGroup }: Surroundings,
  { entry: { record: { envelope: { address } } }, message: input }: Sent
): Effect.Effect<boolean> => {
  const all = Arr.makeBy(shardsPerGroup, (at) => ({ ...address, shardId: { ...address.shardId, id: at + 1 } }))
  const byRunner = new Map(all.map((one) => [owners.of(shardOf(one))?.lease, one]))
  const request = { message: { name: question, input }, trace: undefined, deadline: now() + Limits.pingMillis }
  const asking = Effect.forEach(byRunner.values(), (address) => troubles.ask!({ ...request, address }))
  return Effect.map(asking, (answers) => answers.some((one) => !("output" in one) || one.output === true))
}
