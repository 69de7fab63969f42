/** Appends to a stream of the present handler, step or body. */
import { Effect } from "effect"
import * as Changes from "@dkv/shards/storage/Changes"
import { refusalOf } from "@dkv/shards/streams/Writing"
import { type Body, Current, nothing } from "../body/Body.ts"
import * as Task from "../body/Task.ts"
import * as Exits from "../journal/Exits.ts"
import type { Journal } from "../journal/Journal.ts"
import * as OriginalPayload from "./OriginalPayload.ts"

export const append = (entry: Changes.Appended): Effect.Effect<void> =>
  Effect.withFiber((fiber) => {
    const job = fiber.getRef(Task.Within)
    if (job !== undefined) return Effect.callback((resume) => inStep(job, entry, () => resume(Effect.void)))
    const body = fiber.getRef(Current)
    if (body !== undefined) return inBody(body, entry, OriginalPayload.digest(fiber, entry.json))
    const changes = fiber.getRef(Changes.Current)
    if (changes?.handler === undefined || !changes.isOpen) throw new Error(noOwner(entry.name))
    ;(changes.appended ??= []).push(entry)
    return Effect.void
  })

/** Calls `next` when there is space for more. Throws at a limit. */
export const inStep = (job: Task.Job, entry: Changes.Appended, next: () => void): void => {
  admit(job.state.journal, entry)
  job.append(entry, next)
}

/** It commits with the entry of its step, so a replay does not repeat it. */
const inBody = (body: Body, appended: Changes.Appended, digest: string | undefined): Effect.Effect<void> => {
  admit(body.state.journal, appended)
  const name = body.numbered("send", `stream ${appended.name}`)
  return Effect.asVoid(
    body.perform({ ...nothing, kind: "send", name, digest, appended, work: succeed })
  )
}

const succeed: Task.Work = (job) => {
  job.end(Task.result(Exits.success()))
  return () => {}
}

const admit = (journal: Journal, entry: Changes.Appended): void => {
  const names = journal.streamNames ??= new Set(journal.output?.streams.map(({ name }) => name))
  const refusal = refusalOf(names, entry)
  if (refusal !== undefined) throw new Task.Mistake(refusal)
  names.add(entry.name)
}

const noOwner = (name: string): string =>
  `only an actor or a run can append to its stream ${name}: do it in a handler, a body or a step, before that ends`
