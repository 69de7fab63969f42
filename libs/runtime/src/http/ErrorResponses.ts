/** Turns the errors of the runtime into responses for external callers. */
import { Cause, Effect } from "effect"
import type { AdminError } from "../admin/AdminError.ts"
import type { Failure } from "../admin/Application.ts"
import { reasonOf } from "@dkv/shards/base/errors/Causes"
import * as Stacks from "@dkv/shards/base/errors/Stacks"
import * as Problem from "@dkv/shards/delivery/relay/Problem"

const codes: Readonly<Record<AdminError["reason"], Problem.Code>> = {
  Invalid: "invalid_argument",
  NotFound: "not_found",
  Refused: "aborted",
  Incomplete: "deadline_exceeded"
}

export const ofAdmin = (failure: Failure): Problem.Problem =>
  failure._tag === "AdminError" ? Problem.make(codes[failure.reason], failure.message) : Problem.ofClient(failure)

export const ofDefect = (title: string, defect: unknown): Problem.Problem =>
  Problem.make("internal", `${title} has ended with an unexpected error: ${reasonOf(Cause.die(defect))}`)

export const logged = (title: string, defect: unknown): Effect.Effect<never, Problem.Problem> =>
  Effect.andThen(
    Effect.logError(
      `a request from outside for ${title} has ended with an unexpected error`,
      Stacks.readable(Cause.die(defect))
    ),
    Effect.fail(ofDefect(title, defect))
  )
