/** Refuses a definition that another copy of dkv has made. Each copy has its own classes and its own asynchronous context. */
import { Predicate, Schema } from "effect"
import type { Workflow } from "effect/workflow"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as ActorDefinitions from "../../actors/ActorDefinitions.ts"
import { failureSchema } from "../Failure.ts"

export const definitionOf = (actor: { readonly name: string }): ActorDefinitions.Known => {
  const known = ActorDefinitions.of(actor)
  if (known === undefined) throw refusal(`the actor ${actor.name}`)
  return known
}

/** Takes an entry of `actors` or `workflows`. A workflow of Effect belongs to no copy. */
export const check = ({ effect }: { readonly effect?: unknown }): void => {
  if (Predicate.hasProperty(effect, "send")) definitionOf(effect as typeof effect & { readonly name: string })
  if (!Predicate.hasProperty(effect, "payloadSchema")) return
  const { _tag, errorSchema, payloadSchema } = effect as Workflow.Any
  const isAsync = Schema.resolveAnnotations(payloadSchema)?.["dkv/parse"] !== undefined
  if (isAsync && errorSchema !== failureSchema) throw refusal(`the workflow ${_tag}`)
}

const refusal = (title: string): ActorsError =>
  new ActorsError({
    message: `${title} comes from another copy of dkv than this application. ` +
      "Let all packages share one copy: make dkv a peer dependency of the package that defines it"
  })
