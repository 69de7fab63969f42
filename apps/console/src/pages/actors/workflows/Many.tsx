/** Actions on the selected runs, or on all runs of a filter. The dialog has their count, then the progress, then the outcome. */
import type { JSX } from "preact"
import { useEffect, useRef, useState } from "preact/hooks"
import { useLive } from "../../../api/Live.ts"
import * as Rest from "../../../api/Rest.ts"
import * as Format from "../../../text/Format.ts"
import * as Remedies from "../../../text/Remedies.ts"
import { Dialog, Outcome } from "../../../ui/Action.tsx"
import { Current } from "../../../ui/Current.tsx"
import { ChangeForm, Field, type Values } from "../../../ui/Form.tsx"
import { Name, Notice } from "../../../ui/Parts.tsx"
import type { ViewProps } from "../Listing.tsx"
import * as Events from "./Events.tsx"
import { UntilRelease } from "./Holds.tsx"
import { fieldsOf, kinds, Mode, titleOf, type Verb, verbs } from "./Repairs.tsx"
import { type Counts, type Run, type Status, StatusBadge, sumOf } from "./Runs.tsx"
import * as Slices from "./Slices.ts"

interface Props extends ViewProps, Counts {
  readonly filter: Slices.Filter
  readonly selected: ReadonlyArray<Run>
  readonly onDone: () => void
}

export const Many = (props: Props): JSX.Element => {
  const { counts, filter: { failing, label, name, status, waitsFor }, selected } = props
  const [verb, setVerb] = useState<Verb>()
  const isAll = selected.length === 0
  const covered = !isAll ? selected : (name ?? status ?? label[0] ?? waitsFor ?? failing) === undefined ? [] : counts
  const offered = verbs.filter((verb) =>
    covered.some(({ status }) => statusesOf(verb, props).includes(status)) &&
    !(verb === "restart" && isAll && status === undefined)
  )
  return (
    <div class="actions many">
      {offered.length === 0
        ? (
          <span class="muted">
            To act on many runs, select them, or choose a workflow, a status, a label or a limit.
          </span>
        )
        : (
          <strong class="first">
            {isAll ? `${Format.count(sumOf(counts), "run")} in this list` : `${selected.length} selected`}
          </strong>
        )}
      {offered.map((verb) => (
        <button key={verb} type="button" onClick={() => setVerb(verb)}>{kinds[verb].label}</button>
      ))}
      {verb && <Confirm {...props} verb={verb} onClose={() => setVerb(undefined)} />}
    </div>
  )
}

/** A resume of all runs of a workflow must not revive those that failed long ago. */
const statusesOf = (verb: Verb, { filter, selected }: Props): ReadonlyArray<Status> => {
  if (verb !== "resume") return kinds[verb].statuses
  const hasFailed = selected.length > 0 || filter.status === "failed"
  const hasBackoff = selected.some(({ failing }) => failing) || filter.failing === true
  return [...kinds.resume.statuses, ...hasFailed ? ["failed" as const] : [], ...hasBackoff ? ["running" as const] : []]
}

interface Plan extends Counts {
  readonly filter: Rest.Query
  readonly slice: Slices.Slice
}

/** Runs that start after the count are left alone. */
const planOf = async (verb: Verb, props: Props): Promise<Plan> => {
  const { filter: given, prefix, selected } = props
  const statuses = statusesOf(verb, props)
  const isFit = ({ status }: Pick<Run, "status">): boolean => statuses.includes(status)
  if (selected.length > 0) {
    const runs = selected.filter(isFit)
    const counts = [...Map.groupBy(runs, (run) => `${run.status} ${run.name}`).values()].map((all) => ({
      name: all[0]!.name,
      status: all[0]!.status,
      count: all.length,
      isHeld: all[0]!.isHeld === true
    }))
    const filter = { prefix, name: given.name, label: given.label, ...Slices.filterOf(runs) }
    // A parent that is killed alone would interrupt its selected children, and they would undo their steps.
    return {
      counts,
      filter,
      slice: verb === "kill" ? Slices.ofFilter(verb, filter) : Slices.ofRuns(verb, prefix, runs)
    }
  }
  const [newest] = (await Rest.get<{ readonly items: ReadonlyArray<Run> }>("actors/workflows", {
    prefix,
    name: given.name,
    since: given.since,
    until: given.until,
    limit: 1
  })).items
  const filter = { ...given, statuses, until: Slices.dateOf((newest?.startedMillis ?? 0) + 1) }
  const { counts } = await Rest.get<Counts>("actors/workflow-counts", filter)
  return { counts, filter, slice: Slices.ofFilter(verb, filter) }
}

/** The sum of the slices that have an answer. A stopped action goes on at `next`, with the same fields. */
interface Progress extends Slices.Repaired {
  readonly state: "working" | "stopped" | "over"
}

const Confirm = (
  { onClose, verb, ...props }: Props & { readonly verb: Verb; readonly onClose: () => void }
): JSX.Element => {
  const live = useLive("plan", async (known: Plan | undefined) => known ?? planOf(verb, props))
  const [progress, setProgress] = useState<Progress>()
  const [idempotencyKey] = useState(Rest.newIdempotencyKey)
  const isStopped = useRef(false)
  const stop = (): void => void (isStopped.current = true)
  useEffect(() => stop, [])
  const total = sumOf(live.reading?.data.counts ?? [])

  const run = async ({ slice }: Plan, values: Values): Promise<void> => {
    const fields = fieldsOf(verb, values, idempotencyKey)
    let sum: Slices.Repaired = progress ?? { runs: 0, refused: 0 }
    let isBegun = progress !== undefined
    isStopped.current = false
    try {
      do {
        setProgress({ ...sum, state: "working" })
        await Events.requireRunners(props.prefix, values)
        const done = await slice(fields, sum.next).catch((error: Rest.RestError) => {
          isBegun ||= error.status !== 400
          throw error
        })
        isBegun = true
        sum = added(sum, done)
      } while (sum.next !== undefined && !isStopped.current)
    } catch (error) {
      setProgress(isBegun ? { ...sum, state: "stopped" } : undefined)
      throw error
    }
    setProgress({ ...sum, state: sum.next === undefined ? "over" : "stopped" })
    props.onDone()
  }

  const title = titleOf(verb, live.reading ? Format.count(total, "run") : "runs")
  return (
    <Dialog title={title} onClose={onClose}>
      {progress?.state === "over" ?
        (
          <Outcome onClose={onClose}>
            <Report {...progress} total={total} />
          </Outcome>
        ) :
        (
          <Current live={live}>
            {(plan) => (
              <ChangeForm
                submit={progress?.state === "stopped" ? "Continue" : title}
                isDangerous={!kinds[verb].isSafe}
                run={(values) => run(plan, values)}
                onCancel={progress?.state === "working" ? stop : onClose}
              >
                <ul class="stack tight">
                  {plan.counts.map(({ count, name, status }) => (
                    <li key={`${status} ${name}`}>
                      <strong>{count.toLocaleString("en")}</strong> of <Name text={name} />{" "}
                      <StatusBadge status={status} />
                    </li>
                  ))}
                </ul>
                <p>{kinds[verb].effect}</p>
                {plan.counts.some(({ isHeld }) => isHeld) && <UntilRelease />}
                <fieldset class="stack" disabled={progress !== undefined}>
                  {verb === "signal" && (
                    <Events.Event
                      catalog={props.catalog}
                      filter={plan.filter}
                      workflows={[...new Set(plan.counts.map(({ name }) => name))]}
                    />
                  )}
                  {verb === "interrupt" && <Mode />}
                  {verb === "skip" && <Field label="Step" name="step" />}
                  {verb === "restart" && (
                    <Field label="From the step" name="from" hint="Without one, from the beginning." isOptional />
                  )}
                </fieldset>
                {progress && (
                  <p role="status">
                    <progress aria-label="Progress" max={total} value={progress.runs + progress.refused} />
                    {Format.count(progress.runs + progress.refused, "run")} so far.{" "}
                    {progress.state === "working" ? "Keep this tab open." : "Continue reaches the others."}
                  </p>
                )}
              </ChangeForm>
            )}
          </Current>
        )}
    </Dialog>
  )
}

const added = (sum: Slices.Repaired, slice: Slices.Repaired): Slices.Repaired => ({
  ...slice,
  ...sum.reason !== undefined && { reason: sum.reason },
  runs: sum.runs + slice.runs,
  refused: sum.refused + slice.refused
})

const Report = ({ reason, refused, runs, total }: Progress & { readonly total: number }): JSX.Element => (
  <>
    <Notice tone={runs >= total ? "good" : "plain"}>
      Done for{" "}
      {runs < total ? `${runs.toLocaleString("en")} of ${Format.count(total, "run")}` : Format.count(runs, "run")}.
    </Notice>
    {refused > 0 && (
      <Notice tone="warning">
        Refused for {Format.count(refused, "run")}. The first reason: {Remedies.forConsole(reason ?? "")}.
      </Notice>
    )}
    {runs + refused < total && <p>The others have changed their status meanwhile.</p>}
  </>
)
