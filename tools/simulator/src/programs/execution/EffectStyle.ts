/** Runs a script with Effect: with the operations of `Workflows`, and with Effect's own. */
import { type Actors, DurableStream, Workflows } from "@dkv/hosting"
import { Cause, Effect, Exit, type Layer, Option, Schema, type Scope } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow, type WorkflowEngine } from "effect/workflow"
import * as Names from "../language/Names.ts"
import { type Block, isLeaf, isMatch, type Leaf, type Op, type Step } from "../language/Program.ts"
import { effectEvent, EffectFlow, Output, settings, type Tally, timeoutOf } from "./Definitions.ts"
import type { Visit } from "./History.ts"
import { type Host, type Place, Probe, top, valueOf, type Values } from "./Probe.ts"
import * as Service from "./Service.ts"

interface Body {
  readonly probe: Probe
  readonly Tally: Tally["effect"]
}

type Code<A> = Effect.Effect<A, string, Actors.Services | WorkflowEngine.WorkflowInstance | Scope.Scope>

export const layer = (host: Host, Tally: Tally): Layer.Layer<never, never, Actors.Services> =>
  Workflows.configure(EffectFlow, { ...settings(host.recorder), onError: "fail" }).toLayer(
    Effect.fnUntraced(function*(payload) {
      const probe = new Probe(host, payload)
      const values = yield* noted(probe, undefined, block({ probe, Tally: Tally.effect }, probe.body, top))
      return probe.next === undefined ? values : yield* Workflows.continueWith(EffectFlow, probe.next)
    })
  )

/** An interrupt is not noted: it may only mean that the run leaves the memory. */
const noted = (probe: Probe, visit: Visit | undefined, code: Code<Values>): Code<Values> =>
  Effect.onExit(code, (exit) =>
    Effect.sync(() => {
      if (Exit.isSuccess(exit)) return probe.end(visit, true, exit.value.join(" "))
      if (!Cause.hasInterruptsOnly(exit.cause)) probe.end(visit, false, String(Cause.squash(exit.cause)))
    }))

const block = (body: Body, ops: Block, place: Place): Code<Values> =>
  Effect.map(Effect.forEach(ops, (op) => perform(body, op, place)), (values) => values.flat())

const unexpected = (error: unknown) => Effect.fail(`unexpected: ${String(error)}`)

const perform = (body: Body, op: Op, place: Place): Code<Values> =>
  Effect.suspend(() => {
    const visit = body.probe.begin(op, place)
    const code = isLeaf(op)
      ? Effect.map(Effect.catchDefect(leaf(body, op, visit), unexpected), (text) => valueOf(visit, text))
      : control(body, op, { ...place, parent: visit })
    return noted(body.probe, visit, code)
  })

const control = (body: Body, op: Exclude<Op, Leaf>, place: Place & { parent: Visit }): Code<Values> => {
  const inner = (ops: Block, at: Place = place) => block(body, ops, at)
  const choose = (test: Values, isTrue: boolean, { body, otherwise }: Record<"body" | "otherwise", Block>) =>
    Effect.map(inner(isTrue ? body : otherwise), (values) => [...test, ...values])
  const failure = `failure ${place.parent.path}`
  const mistake = (kind: Op["kind"], millis?: number) =>
    Effect.promise(async () => await body.probe.mistake(place.parent, kind, millis))

  switch (op.kind) {
    case "all":
      return Effect.map(
        Effect.forEach(op.lanes, (lane) => inner(lane), { concurrency: "unbounded" }),
        (all) => all.flat()
      )
    case "race":
      return Effect.raceAllFirst(op.lanes.map((lane) => inner(lane)))
    case "any": {
      const [first, ...others] = op.lanes.map((lane) => inner(lane))
      const effects = [first!, ...others] as const
      const schemas = { success: Schema.Array(Schema.String), error: Schema.String }
      const race = op.isOwn
        ? DurableDeferred.raceAll({ name: `race${place.parent.path}`, ...schemas, effects })
        : Effect.raceAll(effects)
      // The lane that waits is interrupted when the run leaves the memory. That is no failure of the race.
      return Effect.catchCause(race, (cause) => Cause.hasInterrupts(cause) ? Effect.interrupt : Effect.fail(failure))
    }
    case "try":
      if (op.isFinally) return Effect.ensuring(inner(op.body), Effect.ignore(inner(op.otherwise)))
      return Effect.catch(inner(op.body), () => inner(op.otherwise))
    case "branch":
      return Effect.flatMap(inner([op.test]), (test) => choose(test, test[0]!.endsWith("true"), op))
    case "since":
      return Effect.flatMap(
        Workflows.since(Names.marker(-op.id)),
        (isNew) => choose(valueOf(place.parent, String(isNew)), isNew, op)
      )
    case "loop": {
      const turns = Array.from(
        { length: op.times },
        (_, turn) => inner(op.body, { ...place, turns: `${place.turns}.${turn}` })
      )
      return Effect.map(Effect.all(turns), (all) => all.flat())
    }
    case "detach":
      return Effect.as(Effect.forkChild(Effect.ignore(inner(op.body)), { startImmediately: true }), [])
    case "compensated": {
      const work = op.isForked ? Effect.raceFirst(inner([op.work]), Effect.never) : inner([op.work])
      const checked = op.isChecked
        ? Effect.filterOrFail(work, ([value]) => value!.endsWith("=ok"), () => failure)
        : work
      return Workflow.withCompensation(
        op.hasGap ? Effect.tap(checked, mistake("busy")) : checked,
        () => Effect.ignore(inner(op.compensation, { ...place, isUndo: true }))
      )
    }
    case "label":
      return Effect.as(Workflows.label({ stage: place.parent.address }), [])
    case "busy":
    case "fetch":
    case "bytes":
      return Effect.as(mistake(op.kind, op.millis), [])
    case "never":
      return Effect.never
    case "fail":
      return Effect.fail(failure)
    case "throw":
      return Effect.die(new Error("a defect"))
  }
}

/** Effect's own operations take place once for each name, so their names contain the turn of the loop. */
const leaf = (body: Body, op: Leaf, visit: Visit): Code<string> => {
  const { probe, probe: { number }, Tally } = body
  const payloadOf = (run: number) => ({ key: Names.run(number, run), round: 0 })
  switch (op.kind) {
    case "step": {
      const work = Effect.map(step(body, op, visit), (result) => probe.read(op, visit, result))
      return op.isUninterruptible ? Effect.uninterruptible(work) : work
    }
    case "sleep":
      if (op.isTimeout) return Effect.as(Effect.sleep(op.millis), "ok")
      if (op.isOwn) return Effect.as(DurableClock.sleep({ name: `clock${visit.path}`, duration: op.millis }), "ok")
      return Effect.as(Workflows.sleep(Names.present(number, op), probe.timeOf(op, visit)), "ok")
    case "wait": {
      const event = effectEvent(number, op.event)
      const options = { timeout: timeoutOf(op.timeoutMillis), ...op.hasMatch && { match: isMatch } }
      const value = op.isOwn
        ? DurableDeferred.await(event)
        : Effect.map(Workflows.wait(event, options), Option.getOrNull)
      return Effect.map(value, (text) => typeof text === "string" ? text : "timeout")
    }
    case "append":
      return Effect.as(DurableStream.append(Output.effect, visit.address), "ok")
    case "uuid":
      return Workflows.uuid
    case "emit": {
      const event = effectEvent(number, op.event)
      return DurableDeferred.tokenFromPayload(event, { workflow: EffectFlow, payload: payloadOf(op.run) }).pipe(
        Effect.flatMap((token) => DurableDeferred.succeed(event, { token, value: visit.address })),
        Effect.as("ok")
      )
    }
    case "call":
      return Effect.map(
        Effect.orDie(Tally.call(`p${number}`).add(visit.address)),
        (answer) => answer === visit.address ? "ok" : "another result"
      )
    case "send":
      return Effect.as(Effect.orDie(Tally.send(`p${number}`).add(visit.address)), "ok")
    case "start":
      return Effect.as(EffectFlow.execute(payloadOf(op.run), { discard: true }), "ok")
    case "execute":
      return Effect.map(
        EffectFlow.execute(payloadOf(op.run)),
        (values) => Array.isArray(values) ? `(${values.join(",")})` : "another result"
      )
  }
}

const step = ({ probe, Tally }: Body, op: Step, visit: Visit): Code<unknown> => {
  const request = Effect.fnUntraced(function*(key: string, undoes?: string) {
    const run = Effect.runPromiseWith(yield* Effect.context<Actors.Services | WorkflowEngine.WorkflowInstance>())
    const answer = yield* Effect.promise((signal) => {
      const report = () => run(Tally.call(`p${probe.number}`).report(undefined, { idempotencyKey: key }), { signal })
      const inner = op.inner && undoes === undefined ? report : undefined
      const append = (value: string) => run(DurableStream.append(Output.effect, value))
      const label = (stage: string) => run(Workflows.label({ stage }))
      return Service.request({ probe, visit, step: op, key, signal, undoes, inner, append, label })
    })
    return answer === Service.declined ? yield* Effect.fail(`failure ${visit.path}`) : answer
  })
  const success: Schema.Codec<unknown, unknown> = op.value === undefined
    ? Schema.String
    : typeof op.value === "boolean"
    ? Schema.Boolean
    : Schema.Int
  const name = Names.present(probe.number, op)
  const schemas = { success, error: Schema.String }
  if (op.isOwn) return Activity.make({ name: `${name}.${visit.path}`, ...schemas, execute: request(visit.address) })
  return Workflows.step(name, ({ key }) => request(key), {
    ...schemas,
    ...Service.optionsOf(probe.number, op),
    ...op.undo && { undo: (receipt: unknown, { key }: Workflows.Attempt) => request(key, String(receipt)) }
  })
}
