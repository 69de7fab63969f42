/**
 * The endpoints for actors and workflows. `admin/Views.ts` explains the fields. Names and ids are in the query, because they may be
 * any string.
 */
import { Limits } from "@dkv/runtime/internal"
import { RunQueries, SavedRun } from "@dkv/runtime/internal/admin"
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
const actor = { prefix, type: Text, id: Text }
const execution = {
  prefix,
  name: Text,
  id: Text.annotate({ description: "The idempotency key of the run, or its execution id" })
}

const pageOf = <Item extends Schema.Top>(item: Item) =>
  Struct({ items: List(item), next: optional(String, "There may be more, also after a short page") })

const Runner = Struct({
  address: String,
  isHealthy: Boolean,
  isWaiting: Boolean,
  groups: List(String),
  weight: Finite,
  shards: Int
})

const State = Struct({
  type: String,
  id: String,
  revision: Int,
  changedMillis: optionalKey(Finite),
  version: NullOr(Finite),
  state: Unknown
})
  .annotate({ identifier: "ActorState" })

const Message = Struct({
  type: String,
  id: String,
  key: optionalKey(String),
  message: String,
  name: String,
  payload: Unknown,
  sentMillis: Finite,
  dueMillis: optionalKey(Finite),
  timer: optional(String, "The name of its timer. That repeats if it has everyMillis or cron"),
  everyMillis: optionalKey(Finite),
  cron: optionalKey(String),
  timeZone: optionalKey(String)
}).annotate({ identifier: "ActorMessage" })

const Stuck = Struct({
  type: String,
  id: String,
  message: String,
  name: String,
  status: Schema.Literals(["blocked", "paused", "retrying", "running"]),
  reason: String,
  remedy: optional(String, "What an operator can do about a paused message"),
  sinceMillis: Finite,
  isCall: Boolean,
  timer: optionalKey(String)
}).annotate({ identifier: "StuckMessage" })

const Status = Schema.Literals(RunQueries.statuses)

const progress = {
  status: Status,
  startedMillis: Finite,
  stoppedMillis: optionalKey(Finite),
  result: optionalKey(Unknown),
  error: optionalKey(Unknown),
  stack: optional(String, "Where the program has thrown that error, or that of the last attempt. A list leaves it out")
}

const isHeld = optional(Boolean, "It has not finished, and a hold stops it")

const Holds = List(
  Struct({
    name: optional(String, "That of the workflow. The hold of all runs and timers has none"),
    sinceMillis: Finite,
    isRestore: Boolean.annotate({ description: "dkv restore has begun it" })
  }).annotate({ identifier: "WorkflowHold" })
)

const held = Struct({
  prefix,
  name: optional(Text, "The name of the workflow"),
  all: optional(Boolean, "In place of the name: all runs and timers")
}).annotate({ examples: [{ name: "Order" }] })

const Schedule = Struct({
  name: String,
  workflow: String,
  cron: optionalKey(String),
  timeZone: optionalKey(String),
  everyMillis: optionalKey(Finite),
  missed: Schema.Literals(["all", "latest", "none"]),
  overlap: Schema.Literals(["wait", "skip", "allow"]),
  pausedMillis: optional(Finite, "Since when it is paused"),
  nextMillis: optional(Finite, "The next of its own times. One in the past waits. A paused schedule has none"),
  last: optionalKey(Struct({
    workflow: String,
    key: String,
    id: String,
    dueMillis: Finite,
    startedMillis: Finite,
    cause: Schema.Literals(["schedule", "trigger", "backfill"]),
    status: optional(Status, "Missing once the run is removed")
  })),
  waiting: Int.annotate({ description: "The times of backfills and triggers that have not started" })
}).annotate({ identifier: "Schedule" })

const scheduled = Struct({ prefix, name: Text }).annotate({ examples: [{ name: "nightly" }] })

const Workflow = Struct({
  name: String,
  id: String,
  key: optionalKey(String),
  payload: Unknown,
  labels: optionalKey(Schema.Record(String, String)),
  waitsFor: optional(String, "The key of the limit that the run, or one of its steps, waits for"),
  failing: optional(
    Struct({ step: String, attempts: Int, error: String }),
    "A step that has failed at least three times, and is still tried"
  ),
  isHeld,
  ...progress
}).annotate({ identifier: "Workflow" })

const Step = Struct({
  kind: String,
  name: String,
  dueMillis: optionalKey(Finite),
  failedAttempts: optionalKey(Int),
  lastFailure: optionalKey(String),
  event: optionalKey(String),
  limit: optionalKey(String),
  isWorking: optional(Boolean, "An attempt is running now"),
  value: optional(Unknown, "That of the repeated event which this wait has taken"),
  ...progress
}).annotate({ identifier: "WorkflowStep" })

const Relatives = List(Struct({ name: String, id: String, key: optionalKey(String), status: optionalKey(Status) }))

const Streams = List(Struct({ name: String, entries: Int }))

const reading = {
  stream: Text,
  after: optional(String, "A position. By default it reads from the beginning"),
  last: optional(Int, "Without after: begin with so many of the newest entries"),
  limit: paging.limit
}

const Entries = Struct({
  items: List(Struct({
    position: String,
    value: Unknown,
    step: optional(String, "The name and an id of the step that has appended it"),
    attempt: optional(String, "When it changes for a step, the earlier attempt has failed"),
    missed: optional(Int, "So many entries before this one were removed")
  })),
  position: String.annotate({ description: "The after of the next request" }),
  hasMore: Boolean
}).annotate({ identifier: "StreamEntries" })

const anyStream = "The stream need not be exposed. The request does not wait for entries."

const ofActors = { states: Int, slow: Int, blocked: Int, failed: Int }

const runs = {
  prefix,
  name: optionalKey(Text),
  status: optionalKey(Status),
  label: optional(List(Text), "Runs that have all these labels. Each is NAME=VALUE"),
  waitsFor: optional(Text, "Runs that wait for the limit with this key"),
  failing: optional(
    Boolean,
    "With true, only runs with a step that has failed at least three times, and is still tried"
  ),
  since: optional(String, "Runs started since then: an age such as 1h, or a date such as 2026-03-01T14:30Z"),
  until: optional(String, "Runs started before then"),
  statuses: optional(List(Status), "Runs that have one of these"),
  ids: optional(List(Text), "Runs that have one of these execution ids")
}

const slice = {
  limit: optional(Int, "Act on only one page of so many runs. All pages need the same filter, with until"),
  after: paging.after
}

const Repaired = Struct({
  runs: Int,
  refused: Int,
  reason: optional(String, "That of the first refusal"),
  next: optional(String, "With a limit: there may be more runs")
}).annotate({ identifier: "RepairedRuns" })

/** The endpoints of an action: for one run, and for all runs of a filter. */
const action = <const Name extends string, const Fields extends Schema.Struct.Fields>(
  name: Name,
  [summary, description]: readonly [string, string?],
  fields: Fields,
  example?: Schema.Struct<Fields>["Type"]
) => {
  const examples = (target: object) => ({ examples: [{ name: "Order", ...target, ...example } as never] })
  return [
    HttpApiEndpoint.post(name, `/actors/workflow/${name}`, {
      payload: Struct({ ...execution, ...fields }).annotate(examples({ id: "order-17" })),
      error
    }).annotateMerge(about(summary, description)),
    HttpApiEndpoint.post(`${name}All`, `/actors/workflow/${name}-all`, {
      payload: Struct({ ...runs, ...slice, ...fields }).annotate(examples({ status: "blocked" })),
      success: Repaired,
      error
    }).annotateMerge(
      about(
        `Apply ${name} to all runs of a filter`,
        "It needs a name, a status, a label, waitsFor, failing or ids. A restart needs the status."
      )
    )
  ] as const
}

export const group = HttpApiGroup.make("actors").add(
  HttpApiEndpoint.get("applications", "/actors", { success: Struct({ prefixes: List(String) }), error }).annotateMerge(
    about(
      "List the prefixes that have actors",
      `It looks at actors/, and at the first ${Limits.searchedFoldersMax} folders from the top.`
    )
  ),
  HttpApiEndpoint.get("totals", "/actors/totals", {
    query: { prefix },
    success: Struct({
      runners: Int,
      ...ofActors,
      runs: Schema.Record(Status, Int),
      failingRuns: optional(Int, "They also count under their status"),
      holds: optionalKey(Holds),
      hasAllRuns: Boolean
    }),
    error
  }).annotateMerge(about("Count the runners, the actors, the messages in trouble, and the runs by status")),
  HttpApiEndpoint.get("counts", "/actors/counts", {
    query: { prefix },
    success: Struct({
      types: List(Struct({ type: String, ...ofActors })),
      hasMoreFailed: Boolean,
      inbox: Int,
      timers: Int
    }),
    error
  }).annotateMerge(about("Count the actors by type", `Only the newest ${Limits.pageMax} failed messages are counted.`)),
  HttpApiEndpoint.get("space", "/actors/space", {
    query: { prefix },
    success: Struct({
      types: List(
        Struct({ kind: Schema.Literals(["workflow", "actor", "messages", "other"]), name: String, bytes: Int })
      )
    }),
    error
  }).annotateMerge(
    about(
      "Estimate the room that each type takes",
      "The largest come first. Waiting messages and timers count together. `other` is old revisions, and keys outside the application."
    )
  ),
  HttpApiEndpoint.get("search", "/actors/search", {
    query: { prefix, id: Text },
    success: Struct({
      runs: List(Workflow),
      states: List(State),
      stateless: optional(List(Struct({ type: String, id: String })), "Actors without a state that have messages")
    }),
    error
  }).annotateMerge(about("Find the runs with this key or execution id, and the actors with this id")),
  HttpApiEndpoint.get("runners", "/actors/runners", {
    query: { prefix },
    success: Struct({ runners: List(Runner), shards: List(Struct({ name: String, owner: NullOr(String) })) }),
    error
  }).annotateMerge(about("List the runners, and the shards with their owners")),
  HttpApiEndpoint.get("states", "/actors/states", { query: { ...paging, type }, success: pageOf(State), error })
    .annotateMerge(about("List the actors that have a state")),
  HttpApiEndpoint.get("state", "/actors/state", { query: actor, success: State, error })
    .annotateMerge(about("Show the state of an actor")),
  HttpApiEndpoint.get("streams", "/actors/streams", { query: actor, success: Struct({ streams: Streams }), error })
    .annotateMerge(about("List the streams of an actor")),
  HttpApiEndpoint.get("entries", "/actors/entries", { query: { ...actor, ...reading }, success: Entries, error })
    .annotateMerge(about("Read a stream of an actor", anyStream)),
  HttpApiEndpoint.get("inbox", "/actors/inbox", { query: filtered, success: pageOf(Message), error })
    .annotateMerge(about("List the messages that wait or run")),
  HttpApiEndpoint.get("timers", "/actors/timers", { query: filtered, success: pageOf(Message), error })
    .annotateMerge(about("List the messages that are not due yet")),
  HttpApiEndpoint.get("failed", "/actors/failed", {
    query: filtered,
    success: pageOf(
      Struct({
        ...Message.fields,
        failedMillis: Finite,
        defect: Unknown,
        ticks: optional(Int, "It stands for so many failed ticks of a repeating timer")
      })
    ),
    error
  }).annotateMerge(about("List the messages that have ended with an error")),
  HttpApiEndpoint.post("retry", "/actors/retry", {
    payload: Struct({ prefix, message: String }).annotate({ examples: [{ message: "661720262726430720" }] }),
    error
  }).annotateMerge(about("Run a paused or failed message again")),
  HttpApiEndpoint.post("discard", "/actors/discard", {
    payload: Struct({ prefix, message: String }).annotate({ examples: [{ message: "661720262726430720" }] }),
    error
  }).annotateMerge(about("Remove a paused or failed message", "A paused inbox goes on. This cannot be undone.")),
  HttpApiEndpoint.post("retryFailed", "/actors/retry-failed", {
    payload: Struct({ prefix, type, id: filtered.id }).annotate({ examples: [{ type: "Account" }] }),
    success: Struct({ messages: Int }),
    error
  }).annotateMerge(about("Run all paused and failed messages of these actors again", "Cancelled ones are left out.")),
  HttpApiEndpoint.get("blocked", "/actors/blocked", { query: filtered, success: pageOf(Stuck), error })
    .annotateMerge(about("List the messages that hold their inboxes: paused and blocked ones")),
  HttpApiEndpoint.get("slow", "/actors/slow", { query: filtered, success: pageOf(Stuck), error })
    .annotateMerge(about("List the handlers that have run for long, or are tried again")),
  HttpApiEndpoint.post("cancel", "/actors/cancel", {
    payload: Struct({ prefix, type: Text, id: Text, message: String }).annotate({
      examples: [{ type: "Account", id: "ann", message: "661720262726430720" }]
    }),
    error
  }).annotateMerge(about("Cancel a message, a timer or a slow call")),
  HttpApiEndpoint.get("workflows", "/actors/workflows", {
    query: { ...paging, ...runs },
    success: pageOf(Workflow),
    error
  }).annotateMerge(about("List the runs of workflows, the newest first")),
  HttpApiEndpoint.get("workflowCounts", "/actors/workflow-counts", {
    query: runs,
    success: Struct({
      counts: List(
        Struct({
          name: String,
          status: Status,
          count: Int,
          failing: optional(Int, "How many of them are failing, if any"),
          isHeld
        })
      )
    }),
    error
  }).annotateMerge(about("Count the runs by name and status")),
  HttpApiEndpoint.get("workflowEvents", "/actors/workflow-events", {
    query: { ...paging, ...runs },
    success: pageOf(Struct({ name: String, id: String, awaited: List(String), repeated: List(String) })),
    error
  }).annotateMerge(about("List the events that each run waits for, and those that it has used as repeated events")),
  HttpApiEndpoint.get("workflow", "/actors/workflow", {
    query: { ...execution, large: optional(Boolean, "Load the values above 1 MiB too") },
    success: Struct({
      ...Workflow.fields,
      steps: List(Step),
      hasMoreSteps: Boolean,
      largeBytes: optional(Int, "The size of the large values that are left out. Each shows as { $large: { bytes } }"),
      hasUndone: Boolean,
      isResumable: Boolean,
      isStopping: Boolean.annotate({ description: "It has an interrupt, and has not ended yet" }),
      remedy: optional(String, "What an operator can do, if it is paused or blocked, or has failed from a bug"),
      waits: List(Step),
      parents: Relatives,
      children: Relatives,
      unread: optional(
        Struct({ count: Int, first: List(Struct({ name: String, sentMillis: Finite, value: optionalKey(Unknown) })) }),
        `The repeated events that no wait has taken. first has up to ${Limits.listDefault}`
      ),
      streams: optionalKey(Streams),
      round: optional(
        Struct({ number: Int, startedMillis: optionalKey(Finite) }),
        "After continueWith or a restart. startedMillis is the start of the first step that the run still has"
      ),
      earlierRounds: optional(
        List(Struct({
          number: Int,
          stoppedMillis: Finite,
          payload: Unknown,
          steps: List(Step),
          isAbridged: optional(Boolean, "Long values are cut, and the first steps may be missing")
        })),
        "The last rounds before continueWith, the newest first"
      )
    }),
    error
  }).annotateMerge(about("Show a run, its steps, and what it waits for")),
  HttpApiEndpoint.get("savedRun", "/actors/saved-run", {
    query: execution,
    success: Struct({
      format: Schema.Literal(SavedRun.format),
      version: Int,
      name: String,
      key: String,
      status: Status,
      savedMillis: Finite,
      stoppedMillis: Finite,
      revision: Int,
      result: optionalKey(Unknown),
      steps: List(Unknown),
      rows: List(Unknown),
      earlierRounds: List(Unknown),
      children: optionalKey(List(Unknown))
    }),
    error
  }).annotateMerge(
    about(
      "Save a run with its journal",
      "Write the answer to a file, which a test can replay. It has the payload, the results and the events of the run."
    )
  ),
  HttpApiEndpoint.get("workflowEntries", "/actors/workflow-entries", {
    query: { ...execution, ...reading },
    success: Entries,
    error
  }).annotateMerge(about("Read a stream of a run", anyStream)),
  HttpApiEndpoint.get("holds", "/actors/holds", { query: { prefix }, success: Struct({ holds: Holds }), error })
    .annotateMerge(about("List the holds of workflows")),
  HttpApiEndpoint.post("hold", "/actors/hold", { payload: held, success: Struct({ holds: Holds }), error })
    .annotateMerge(
      about(
        "Hold the runs of a workflow, or all runs and timers",
        "They accept starts and events, and begin no step. The answer has all holds."
      )
    ),
  HttpApiEndpoint.post("release", "/actors/release", { payload: held, success: Struct({ holds: Holds }), error })
    .annotateMerge(
      about("End a hold", "With all, the holds of single workflows stay. The answer has the holds that are left.")
    ),
  HttpApiEndpoint.get("schedules", "/actors/schedules", { query: paging, success: pageOf(Schedule), error })
    .annotateMerge(about("List the schedules, with their last and next runs")),
  HttpApiEndpoint.get("schedule", "/actors/schedule", { query: scheduled.fields, success: Schedule, error })
    .annotateMerge(about("Show one schedule")),
  HttpApiEndpoint.post("pauseSchedule", "/actors/schedules/pause", { payload: scheduled, success: Schedule, error })
    .annotateMerge(about("Leave out the times of a schedule", "Its runs, triggers and backfills go on.")),
  HttpApiEndpoint.post("resumeSchedule", "/actors/schedules/resume", { payload: scheduled, success: Schedule, error })
    .annotateMerge(about("Let a schedule go on with its next time")),
  HttpApiEndpoint.post("triggerSchedule", "/actors/schedules/trigger", {
    payload: scheduled,
    success: Struct({ workflow: String, key: String }),
    error
  }).annotateMerge(about("Add a run that is due now to a schedule")),
  HttpApiEndpoint.post("backfillSchedule", "/actors/schedules/backfill", {
    payload: Struct({
      ...scheduled.fields,
      from: String.annotate({ description: "The first time that counts, such as 2030-01-01T00:00+01:00" }),
      until: optional(String, "The first time that does not count any more. Default: now"),
      force: optional(Boolean, "Also start the times that have run")
    }).annotate({ examples: [{ name: "nightly", from: "2030-01-01" }] }),
    success: Struct({ added: Int, skipped: Int }),
    error
  }).annotateMerge(about("Start the times of a past period that have not run")),
  HttpApiEndpoint.post("cancelSchedule", "/actors/schedules/cancel", { payload: scheduled, success: Schedule, error })
    .annotateMerge(about("Drop the times of backfills and triggers that have not started")),
  ...action(
    "signal",
    ["Send an event to a run"],
    {
      event: Text,
      value: optionalKey(Unknown),
      repeats: optional(
        Boolean,
        "The event repeats. Needed only if it is not exposed, and the run has not waited for it yet"
      ),
      idempotencyKey: optional(Text, "Of the repeated events with this name and key, a run gets only the first")
    },
    { event: "Approved" }
  ),
  ...action("resume", [
    "Let a suspended, paused or blocked run try again",
    "Finished steps keep their results. A step that waits for its next attempt makes it now."
  ], {}),
  ...action("restart", ["Do the steps of a run again", "They are not undone first, so they take effect again."], {
    from: optional(Text, "The first step that runs again. By default all do")
  }),
  ...action("skip", ["Let a blocked run pass a recorded step"], { step: Text }, { step: "notify" }),
  ...action("interrupt", ["Stop a run, and undo its steps"], {
    mode: optional(
      Schema.Literals(["throw", "undo"]),
      "Whether its catch and finally blocks run. By default, its workflow decides"
    )
  }),
  ...action("kill", ["End a run without undoing its steps"], {}),
  ...action("purge", ["Remove a finished run with its steps"], {})
)
