/** A schedule as a program declares it. It becomes plain data, so any runner can start its runs. */
import { Context, type Duration, Effect, Predicate, Result, type Schema, type SchemaIssue } from "effect"
import { ClusterSchema, EntityId } from "effect/cluster"
import { Workflow } from "effect/workflow"
import { hash } from "node:crypto"
import { isDeepStrictEqual } from "node:util"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import { payloadError } from "@dkv/shards/base/errors/PayloadError"
import * as Limits from "@dkv/shards/base/Limits"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"
import * as CronExpressions from "@dkv/shards/base/time/CronExpressions"
import { millisOf } from "@dkv/shards/base/time/Durations"
import { shown } from "@dkv/shards/base/ValueText"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Timing from "./Timing.ts"

/** The fields that a schedule puts into the payload of each run. */
export interface Scheduled {
  /** The name of the schedule and the due time in UTC, such as `nightly/2030-01-04T01:00:00Z`. The workflow must use it as its key. */
  readonly key: string
  /** The due time in the zone of the schedule, such as `2030-01-04T02:00:00+01:00`. */
  readonly due: string
}

export interface Settings {
  /** Such as `0 2 * * *`. Give this or `every`. */
  readonly cron?: string | undefined
  /** That of `cron`. Default UTC. */
  readonly timeZone?: string | undefined
  /** Whole seconds. The times are its multiples since 1970 in UTC, so `1 hour` is due at each full hour. */
  readonly every?: Duration.Input | undefined
  /** Which of the times run that have passed, as after an outage. Default `all`. */
  readonly missed?: "all" | "latest" | "none" | undefined
  /** What happens to a time while the last run has not finished. Default `wait`. */
  readonly overlap?: "wait" | "skip" | "allow" | undefined
}

/** The option `payload` is required if the workflow needs more than `Scheduled`. */
export type WithPayload<Payload> = Scheduled extends Payload
  ? { readonly payload?: Omit<Payload, keyof Scheduled> | undefined }
  : { readonly payload: Omit<Payload, keyof Scheduled> }

export interface Definition {
  readonly workflow: string
  /** The shard group of its runs. */
  readonly group: string
  /** Encoded, without the fields of `Scheduled`. */
  readonly payload: Readonly<Record<string, unknown>>
  readonly timing: Timing.Timing
  readonly missed: NonNullable<Settings["missed"]>
  readonly overlap: NonNullable<Settings["overlap"]>
}

export interface Declared {
  readonly name: string
  readonly definition: Definition
  /** Runners compare their definitions by it. */
  readonly digest: string
}

export interface Options extends Settings {
  readonly workflow: Workflow.Any
  readonly payload?: object | undefined
}

export const keyOf = (name: string, time: number): string => `${name}/${Timing.utcText(time)}`

/** A trigger may come at the very time of a run, so its key differs. */
export const triggerKeyOf = (name: string, time: number): string => `${keyOf(name, time)}/trigger`

export const executionIdOf = (workflow: string, key: string): Effect.Effect<string> =>
  Workflow.make(workflow, { payload: {}, idempotencyKey: () => key }).executionId({})

/** Throws at a wrong option. The result checks the payload, which may need services, and dies at a wrong one. */
export const make = (name: string, options: Options): Effect.Effect<Declared> => {
  if (typeof name !== "string" || !/^\w[\w.:-]*$/.test(name) || name.length > Limits.scheduleNameLengthMax) {
    throw refusal(
      `the name of a schedule is ${
        shown(name)
      }: write up to ${Limits.scheduleNameLengthMax} letters, digits and _ . : -, ` +
        `such as "nightly-billing"`
    )
  }
  const title = `the schedule ${name}`
  const mistake = OptionChecks.mistyped(title, options, fields, synonyms)
  if (mistake !== undefined) throw refusal(mistake)
  if (!Predicate.hasProperty(options?.workflow, "payloadSchema")) {
    throw refusal(
      `workflow of ${title} is ${shown(options?.workflow)}: give the definition of the workflow that it starts`
    )
  }
  const { payload = {}, workflow } = options
  if (
    !Predicate.isObject(OptionChecks.record(`payload of ${title}`, payload)) || "key" in payload || "due" in payload
  ) {
    throw refusal(
      `payload of ${title} is ${shown(payload)}: write an object without key and due, which each run gets besides`
    )
  }
  const plain = {
    workflow: workflow._tag,
    group: Context.get(workflow.annotations, ClusterSchema.ShardGroup)(EntityId.make(name)),
    timing: timingOf(title, options),
    missed: oneOf(`missed of ${title}`, options.missed, ["all", "latest", "none"]),
    overlap: oneOf(`overlap of ${title}`, options.overlap, ["wait", "skip", "allow"])
  }
  return Effect.map(encode(name, workflow, plain.timing, payload), (encoded) => {
    const definition = { ...plain, payload: encoded }
    return { name, definition, digest: hash("sha256", JSON.stringify(definition), "base64url").slice(0, 12) }
  })
}

const fields = ["workflow", "cron", "timeZone", "every", "payload", "missed", "overlap"]

const synonyms = {
  cron: /^(?:crontab|expression|pattern|schedule)$/,
  timeZone: /^(?:tz|zone)$/,
  every: /^intervals?$/,
  payload: /^(?:args|input|data)$/,
  missed: /^(?:catch_?up\w*|mode)$/i,
  overlap: /^(?:overlapPolicy|concurrency|singleton)$/
}

const refusal = (message: string): ActorsError => new ActorsError({ message })

/** The first choice is the default. */
const oneOf = <const A extends string>(title: string, given: unknown, choices: ReadonlyArray<A>): A => {
  const found = given === undefined ? choices[0] : choices.find((one) => one === given)
  if (found === undefined) throw refusal(`${title} is ${shown(given)}: write one of "${choices.join(`", "`)}"`)
  return found
}

const timingOf = (title: string, { cron, every, timeZone }: Settings): Timing.Timing => {
  if ((cron === undefined) === (every === undefined)) {
    throw refusal(`${title} needs either cron, such as "0 2 * * *", or every, such as "15 minutes"`)
  }
  if (cron !== undefined) {
    return Result.getOrThrowWith(
      Result.try(() => ({ cron: CronExpressions.read(cron, timeZone ?? "UTC", 0) })),
      (error) => refusal(`${title} is wrong: ${(error as Error).message}`)
    )
  }
  if (timeZone !== undefined) {
    throw refusal(
      `${title} has every and timeZone, but an interval follows no local time: write cron, such as "0 0 * * *"`
    )
  }
  const everyMillis = Result.getOrThrow(millisOf(`every of ${title}`, every!, 1000))
  if (everyMillis % 1000 !== 0 || everyMillis > Limits.scheduleIntervalMillisMax) {
    throw refusal(`every of ${title} is ${everyMillis} ms: write whole seconds, up to ten years`)
  }
  return { everyMillis }
}

/** Tries the payload of two times, so a workflow that does not fit is refused before its first run. */
const encode = Effect.fnUntraced(function*(name: string, workflow: Workflow.Any, timing: Timing.Timing, given: object) {
  const refuse = (why: string): Effect.Effect<never> =>
    Effect.die(refusal(`the schedule ${name} cannot start the workflow ${workflow._tag}: ${why}`))
  const schema = workflow.payloadSchema as unknown as Schema.Codec<unknown, unknown>
  const codec = Exits.codecOf(schema)
  const sample = Effect.fnUntraced(function*(time: number) {
    const own: Scheduled = { key: keyOf(name, time), due: Timing.localText(timing, time) }
    const unfit = (issue: SchemaIssue.Issue): Effect.Effect<never> =>
      refuse(
        `${
          payloadError(workflow._tag, issue).message
        }. Each run gets the strings key and due, and the fields of the option payload`
      )
    const made = yield* Effect.catch(schema.makeEffect({ ...given, ...own }), unfit)
    // A Standard Schema adds its defaults when it decodes.
    const payload = yield* Effect.catch(Effect.flatMap(codec.encode(made), codec.decode), ({ issue }) => unfit(issue))
    const encoded = yield* codec.encode(payload)
    const { due, key, ...others } = encoded as Record<string, unknown>
    if (key !== own.key || due !== own.due) return yield* refuse("its payload needs the strings key and due")
    if (workflow.idempotencyKey(payload) !== key) {
      return yield* refuse("its key must be the field key of its payload, as in ({ key }) => key")
    }
    return others
  })
  const first = yield* sample(Date.UTC(2030, 0, 1))
  if (!isDeepStrictEqual(first, yield* sample(Date.UTC(2030, 0, 2)))) {
    return yield* refuse("its schema generates a default, and all runs would share that. Give the field in payload")
  }
  const bytes = Buffer.byteLength(JSON.stringify(first))
  return bytes <= Limits.schedulePayloadBytesMax ? first : yield* refuse(
    `the payload has ${bytes} bytes, and the limit is ${Limits.schedulePayloadBytesMax}. Read the data in a step`
  )
})
