/** The commands that use what runners expose: they call actors, and start workflows. */
import { ExternalCalls, type Store } from "@dkv/runtime/internal/admin"
import { Effect, type Scope } from "effect"
import { type Argument, Command } from "effect/cli"
import * as Answer from "../Answer.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import { Screen } from "../terminal/Screen.ts"
import { argument, help } from "../Params.ts"
import * as Answers from "./Answers.ts"
import * as Cells from "./Cells.ts"
import { type Handlers, optional, text } from "./Group.ts"

const { StateRoutes, callMillis, RequestParsing, RunRoutes, Target, HttpValues } = ExternalCalls

type Problem = ExternalCalls.Problem.Problem
type Arguments<Name extends string> = Readonly<Record<Name, Argument.Argument<string>>>

const json = optional(argument("json", "The payload, if there is one"))
const wait = text("wait", `How long to wait for the result (default: ${callMillis / 1000}s)`, "TIME")

export const ofActors = <R>({ change, read, run }: Handlers<R>, actor: Arguments<"type" | "id">) => {
  const message = {
    ...actor,
    name: argument("call", "The name of the call, such as Deposit"),
    json,
    key: text("idempotency-key", "Of all calls and sends to this actor with this key, only the first runs")
  }
  const deliver =
    (kind: "call" | "send", answer: (result: unknown) => Answer.Answer) =>
    (
      { id, name, type, ...given }:
        & Record<"type" | "id" | "name", string>
        & Partial<Record<"json" | "key" | "wait" | "delay", string | undefined>>
    ) =>
      Effect.asVoid(change({ type, id, name }, (store, names) =>
        reach(
          store,
          Effect.fnUntraced(function*(target) {
            return yield* Target.perform(target, {
              ...names,
              kind,
              payload: yield* HttpValues.parse(given.json ?? ""),
              idempotencyKey: yield* RequestParsing.keyOf(given.key),
              delayMillis: yield* RequestParsing.timeOf("delay", given.delay),
              timeoutMillis: yield* waitOf(given.wait)
            })
          })
        ), answer))

  const follow = Effect.fnUntraced(function*(given: Record<"type" | "id", string>) {
    const screen = yield* Screen
    const print = (state: unknown) => Effect.provideService(Answer.print("simple", value(state)), Screen, screen)
    const { result: closed } = yield* run(
      given,
      (store, { id, type }) =>
        reach(
          store,
          Effect.fnUntraced(function*(target) {
            const { next, view } = yield* StateRoutes.follow(target, type, id)
            return yield* next.pipe(
              Effect.flatMap(view),
              Effect.flatMap(print),
              Effect.forever,
              Effect.catchTag("ScreenError", Effect.succeed)
            )
          })
        ),
      false
    )
    return yield* closed
  })

  const delay = text("delay", "Deliver it after this time, such as 1h", "TIME")
  return [
    Command.make("call", { ...message, wait }, deliver("call", (result) => value(HttpValues.shown(result)))).pipe(
      help(
        "Call an exposed actor, and print its result as JSON",
        "Exit code 1 for its error, and 4 if the outcome is unknown."
      )
    ),
    Command.make("send", { ...message, delay }, deliver("send", Answers.done)).pipe(
      help("Store a message for an exposed actor", "The command does not wait for its handler.")
    ),
    Command.make("changes", actor, follow).pipe(
      help(
        "Print the state of an exposed actor after each change",
        "Each is one line of JSON. The first is the present state."
      )
    ),
    Command.make("schemas", {}, () => Effect.asVoid(read({}, (store) => reach(store, Target.catalog), catalog))).pipe(
      help(
        "List the exposed calls, workflows and events",
        "Each has the JSON Schema of its payload. -w json has all schemas."
      )
    )
  ] as const
}

export const ofWorkflows = <R>({ change, read }: Handlers<R>, { id, name }: Arguments<"name" | "id">) => {
  const details = "Exit code 1 if the run has failed, and 4 if it has not ended in time."
  const options = {
    ifExists: text("if-exists", "What happens if the key has a run: keep (default), rerun or replace", "CHOICE"),
    event: text("event", "An event that repeats, for the run of the key. A finished run begins anew", "NAME"),
    value: text("value", "The value of that event", "JSON"),
    key: text("idempotency-key", "Of all starts with options for this run with this key, only the first counts")
  }
  const start = Command.make(
    "start",
    { name, json, ...options },
    ({ event, ifExists, json = "", key, name, value }) =>
      Effect.asVoid(change(
        { name },
        (store, { name }) =>
          reach(
            store,
            Effect.fnUntraced(function*(target) {
              if (event === undefined && value !== undefined) {
                return yield* Effect.fail(ExternalCalls.Problem.make("invalid_argument", "--value needs --event"))
              }
              return yield* RunRoutes.start(target, name, yield* HttpValues.parse(json), {
                ifExists: yield* RequestParsing.ifExistsOf(ifExists),
                event: event === undefined ? undefined : { name: event, value: yield* HttpValues.parse(value ?? "") },
                idempotencyKey: yield* RequestParsing.keyOf(key)
              })
            })
          ),
        ({ key }) => ({ simple: `${Cells.text(key)}\n`, json: { key }, head: ["key"], rows: [[Cells.text(key)]] })
      ))
  )
  const execute = Command.make(
    "execute",
    { name, json, wait },
    ({ json = "", name, wait }) =>
      Effect.asVoid(change({ name }, (store, { name }) =>
        reach(
          store,
          Effect.fnUntraced(function*(target) {
            return yield* resultOf(
              yield* RunRoutes.execute(target, name, yield* HttpValues.parse(json), yield* waitOf(wait))
            )
          })
        ), value))
  )
  const result = Command.make(
    "result",
    { name, id, wait },
    ({ wait, ...names }) =>
      Effect.asVoid(read(names, (store, { id, name }) =>
        reach(
          store,
          Effect.fnUntraced(function*(target) {
            return yield* resultOf(yield* RunRoutes.result(target, name, id, yield* waitOf(wait)))
          })
        ), value))
  )
  return [
    start.pipe(
      help(
        "Start a run of an exposed workflow, and print its key",
        "By default, a run that has this key already stays as it is. The program must expose --if-exists and --event."
      )
    ),
    execute.pipe(help("Start a run of an exposed workflow, and print its result as JSON", details)),
    result.pipe(
      help(
        "Wait for a run of an exposed workflow, and print its result as JSON",
        `${details} For any other workflow, use dkvctl workflows show.`
      )
    )
  ] as const
}

const reach = <A>(
  store: Store,
  use: (target: ExternalCalls.Target.Target) => Effect.Effect<A, Problem | Failure, Scope.Scope>
): Effect.Effect<A, Failure> =>
  Effect.mapError(
    Effect.scoped(Effect.flatMap(Target.remote(store), use)),
    (error) => error instanceof Failure ? error : failureOf(error)
  )

const exitCodes: Partial<Record<Problem["code"], ExitCode>> = {
  invalid_argument: ExitCode.wrongUse,
  too_large: ExitCode.wrongUse,
  not_found: ExitCode.notFound,
  deadline_exceeded: ExitCode.unknown
}

const failureOf = ({ code, error, message }: Problem): Failure =>
  Failure.of(
    exitCodes[code] ?? ExitCode.failed,
    Cells.text(message) + (typeof error === "object" ? ` ${Cells.json(error)}` : "")
  )

const waitOf = (given: string | undefined): Effect.Effect<number, Problem> =>
  Effect.map(RequestParsing.timeOf("wait", given), (millis) => millis ?? callMillis)

const resultOf = ({ key, result, status }: ExternalCalls.RunRoutes.Progress): Effect.Effect<unknown, Failure> =>
  status === "completed" ? Effect.succeed(result) : Effect.fail(
    Failure.of(
      ExitCode.unknown,
      `the run "${Cells.text(key)}" is still ${status}: wait for it with dkvctl workflows result`
    )
  )

const value = (json: unknown): Answer.Answer => ({
  simple: `${Cells.json(json)}\n`,
  json,
  head: ["result"],
  rows: [[Cells.json(json)]]
})

const catalog = (json: ExternalCalls.Catalog.Catalog): Answer.Answer => {
  const rowOf = (kind: string, type: string, name: string, schema: object): Array<string> => [
    kind,
    Cells.text(type),
    Cells.text(name),
    Cells.json(schema)
  ]
  const rows = [
    ...json.actors.flatMap(({ calls, name: type }) =>
      calls.map(({ name, payload }) => rowOf("call", type, name, payload))
    ),
    ...json.workflows.flatMap(({ events, name: type, payload }) => [
      rowOf("workflow", type, "", payload),
      ...events.map(({ name, payload }) => rowOf("event", type, name, payload))
    ])
  ]
  return {
    simple: rows.map((row) => `${row.join("\t")}\n`).join(""),
    json,
    head: ["kind", "type", "name", "payload"],
    rows
  }
}
