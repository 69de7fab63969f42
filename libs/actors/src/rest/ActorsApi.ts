/** The endpoints for actors and workflows. `admin/Views.ts` explains the fields. Names and ids are in the query, because they may be any text. */
import { Limits } from "@dkv/runtime"
import { RestSchemas } from "@dkv/server/internal"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"

const { about, error, optional, pageLimit, Text } = RestSchemas
const { Array: List, Boolean, Finite, Int, NullOr, optionalKey, String, Struct, Unknown } = Schema

const prefix = optional(Text, "The prefix of the application. Default actors/")
const paging = {
  prefix,
  limit: pageLimit(Limits.listDefault, Limits.listMax),
  after: optional(String, "The next of the page before")
}
const type = optional(Text, "The name of the actor or entity")
const filtered = { ...paging, type, id: optional(Text, "Only with a type") }
const execution = { prefix, name: Text, id: Text }

const pageOf = <Item extends Schema.Top>(item: Item) =>
  Struct({ items: List(item), next: optional(String, "There may be more, also after a short page") })

const Runner = Struct({ address: String, isHealthy: Boolean, groups: List(String), weight: Finite, shards: Int })

const State = Struct({ type: String, id: String, revision: Int, version: NullOr(Finite), state: Unknown })
  .annotate({ identifier: "ActorState" })

const Message = Struct({
  type: String,
  id: String,
  message: String,
  name: String,
  payload: Unknown,
  sentMillis: Finite,
  dueMillis: optionalKey(Finite)
}).annotate({ identifier: "ActorMessage" })

const Stuck = Struct({
  type: String,
  id: String,
  message: String,
  name: String,
  status: Schema.Literals(["blocked", "retrying", "running"]),
  reason: String,
  sinceMillis: Finite,
  isCall: Boolean,
  timer: optionalKey(String)
}).annotate({ identifier: "StuckMessage" })

const Status = Schema.Literals(["running", "suspended", "paused", "blocked", "completed", "failed"])

const progress = {
  status: Status,
  startedMillis: Finite,
  stoppedMillis: optionalKey(Finite),
  result: optionalKey(Unknown),
  error: optionalKey(Unknown)
}

const Workflow = Struct({ name: String, id: String, payload: Unknown, ...progress }).annotate({
  identifier: "Workflow"
})

const Step = Struct({ kind: String, name: String, dueMillis: optionalKey(Finite), ...progress })

const Execution = Struct(execution).annotate({ examples: [{ name: "Order", id: "5f3a" }] })

export const group = HttpApiGroup.make("actors").add(
  HttpApiEndpoint.get("applications", "/actors", { success: Struct({ prefixes: List(String) }), error }).annotateMerge(
    about(
      "List the prefixes that have actors",
      `It looks at actors/, and at the first ${Limits.searchedFoldersMax} folders from the top.`
    )
  ),
  HttpApiEndpoint.get("runners", "/actors/runners", {
    query: { prefix },
    success: Struct({ runners: List(Runner), shards: List(Struct({ name: String, owner: NullOr(String) })) }),
    error
  }).annotateMerge(about("List the runners, and the shards with their owners")),
  HttpApiEndpoint.get("states", "/actors/states", { query: { ...paging, type }, success: pageOf(State), error })
    .annotateMerge(about("List the actors that have a state")),
  HttpApiEndpoint.get("state", "/actors/state", { query: { prefix, type: Text, id: Text }, success: State, error })
    .annotateMerge(about("Show the state of an actor")),
  HttpApiEndpoint.get("inbox", "/actors/inbox", { query: filtered, success: pageOf(Message), error })
    .annotateMerge(about("List the messages that wait or run")),
  HttpApiEndpoint.get("timers", "/actors/timers", { query: filtered, success: pageOf(Message), error })
    .annotateMerge(about("List the messages that are not due yet")),
  HttpApiEndpoint.get("failed", "/actors/failed", {
    query: filtered,
    success: pageOf(Struct({ ...Message.fields, failedMillis: Finite, defect: Unknown })),
    error
  }).annotateMerge(about("List the messages that have ended with a defect")),
  HttpApiEndpoint.post("retry", "/actors/retry", {
    payload: Struct({ prefix, message: String }).annotate({ examples: [{ message: "661720262726430720" }] }),
    error
  }).annotateMerge(about("Put a failed message into its inbox again")),
  HttpApiEndpoint.post("retryFailed", "/actors/retry-failed", {
    payload: Struct({ prefix, type, id: filtered.id }).annotate({ examples: [{ type: "Account" }] }),
    success: Struct({ messages: Int }),
    error
  }).annotateMerge(about("Put all failed messages of these actors into their inboxes again")),
  HttpApiEndpoint.get("blocked", "/actors/blocked", { query: filtered, success: pageOf(Stuck), error })
    .annotateMerge(about("List the messages that their runner cannot understand")),
  HttpApiEndpoint.get("slow", "/actors/slow", { query: filtered, success: pageOf(Stuck), error })
    .annotateMerge(about("List the handlers that have run for long, or are tried again")),
  HttpApiEndpoint.post("cancel", "/actors/cancel", {
    payload: Struct({ prefix, type: Text, id: Text, message: String }).annotate({
      examples: [{ type: "Account", id: "ann", message: "661720262726430720" }]
    }),
    error
  }).annotateMerge(about("Cancel a message, a timer or a slow call")),
  HttpApiEndpoint.get("workflows", "/actors/workflows", {
    query: { ...paging, name: optionalKey(Text), status: optionalKey(Status) },
    success: pageOf(Workflow),
    error
  }).annotateMerge(about("List workflows")),
  HttpApiEndpoint.get("workflow", "/actors/workflow", {
    query: execution,
    success: Struct({ ...Workflow.fields, steps: List(Step), hasMoreSteps: Boolean }),
    error
  }).annotateMerge(about("Show a workflow and its steps")),
  HttpApiEndpoint.post("resume", "/actors/workflow/resume", { payload: Execution, error })
    .annotateMerge(about("Run a suspended workflow again", "Finished steps keep their results.")),
  HttpApiEndpoint.post("interrupt", "/actors/workflow/interrupt", { payload: Execution, error })
    .annotateMerge(about("Stop a workflow, and run its compensation"))
)
