/** The keys of one application in one cluster, and how to treat the failures of that cluster. */
import { type Client, ClientError } from "@dkv/client"
import { Effect } from "effect"
import * as Limits from "../Limits.ts"
import * as Warnings from "../Warnings.ts"
import type { Layout } from "./Layout.ts"

export interface Store {
  readonly client: Client.Client["Service"]
  readonly layout: Layout
}

export const isTemporary = ({ reason }: ClientError): boolean =>
  reason === "Unavailable" || reason === "Unknown" || reason === "Busy"

/** Whether an error, or its cause, is that the cluster has not answered. */
export const isOutage = (error: unknown): boolean =>
  error instanceof ClientError ? isTemporary(error) : error instanceof Error && isOutage(error.cause)

/** Repeats a step until the cluster answers. */
export const untilAnswered = <A, E, R>(step: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.catchIf(step, isOutage, () => Effect.delay(untilAnswered(step), Limits.retryMillis))

/** The same for a read. Any other failure is a defect. */
export const patiently = <A>(read: Effect.Effect<A, ClientError>): Effect.Effect<A> => Effect.orDie(untilAnswered(read))

/** Repeats a step of a background task until it succeeds. It logs the first failure. */
export const persistently =
  (task: string) =>
  <A, E extends { readonly message: string }, R>(step: Effect.Effect<A, E, R>): Effect.Effect<A, never, R> =>
    Effect.catch(step, (error) =>
      Effect.andThen(
        Warnings.warn(error, `could not ${task}, and tries again: ${error.message}`),
        Effect.eventually(Effect.delay(step, Limits.retryMillis))
      ))
