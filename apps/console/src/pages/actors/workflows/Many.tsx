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
import { Failure, Name, Notice } from "../../../ui/Parts.tsx"
import type { ViewProps } from "../Listing.tsx"
import { Event, eventsOf, fieldsOf, kinds, Mode, titleOf, type Verb, verbs } from "./Repairs.tsx"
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
  readonly slices: (fields: object) => AsyncGenerator<Slices.Repaired>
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
      count: all.length
    }))
    if (verb !== "kill") return { counts, slices: (fields) => Slices.ofRuns(verb, prefix, runs, fields) }
    // A parent that is killed alone would interrupt its selected children, and they would undo their steps.
    const times = runs.map(({ startedMillis }) => startedMillis)
    const span = { since: dateOf(Math.min(...times)), until: dateOf(Math.max(...times) + 1) }
    const filter = { prefix, name: given.name, label: given.label, ...span, ids: runs.map(({ id }) => id) }
    return { counts, slices: (fields) => Slices.ofFilter(verb, filter, fields) }
  }
  const [newest] = (await Rest.get<{ readonly items: ReadonlyArray<Run> }>("actors/workflows", {
    prefix,
    name: given.name,
    since: given.since,
    until: given.until,
    limit: 1
  })).items
  const filter = { ...given, until: dateOf((newest?.startedMillis ?? 0) + 1) }
  const counts = (await Rest.get<Counts>("actors/workflow-counts", filter)).counts.filter(isFit)
  return { counts, slices: (fields) => Slices.ofFilter(verb, { ...filter, statuses }, fields) }
}

const dateOf = (millis: number): string => new Date(millis).toISOString()

interface Progress extends Slices.Repaired {
  readonly isOver?: boolean
  readonly error?: Error
}

const Confirm = (
  { onClose, verb, ...props }: Props & { readonly verb: Verb; readonly onClose: () => void }
): JSX.Element => {
  const live = useLive("plan", async (known: Plan | undefined) => known ?? planOf(verb, props))
  const [progress, setProgress] = useState<Progress>()
  const isStopped = useRef(false)
  const stop = (): void => void (isStopped.current = true)
  useEffect(() => stop, [])
  const total = sumOf(live.reading?.data.counts ?? [])

  const run = async ({ slices }: Plan, values: Values): Promise<void> => {
    const fields = fieldsOf(values)
    let sum: Progress = { runs: 0, refused: 0 }
    isStopped.current = false
    setProgress(sum)
    try {
      for await (const slice of slices(fields)) {
        setProgress(sum = { ...slice, ...sum, runs: sum.runs + slice.runs, refused: sum.refused + slice.refused })
        if (isStopped.current) break
      }
    } catch (error) {
      setProgress(undefined)
      if (sum.runs === 0) throw error
      sum = { ...sum, error: error as Error }
    }
    setProgress({ ...sum, isOver: true })
    props.onDone()
  }

  const title = titleOf(verb, live.reading ? Format.count(total, "run") : "runs")
  return (
    <Dialog title={title} onClose={onClose}>
      {progress?.isOver ?
        (
          <Outcome onClose={onClose}>
            <Report {...progress} total={total} />
          </Outcome>
        ) :
        (
          <Current live={live}>
            {(plan) => (
              <ChangeForm
                submit={title}
                isDangerous={!kinds[verb].isSafe}
                run={(values) => run(plan, values)}
                onCancel={progress ? stop : onClose}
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
                {verb === "signal" && <Event published={eventsOf(props.catalog, onlyNameOf(plan))} />}
                {verb === "interrupt" && <Mode />}
                {verb === "skip" && <Field label="Step" name="step" />}
                {verb === "restart" && (
                  <Field label="From the step" name="from" hint="Without one, from the beginning." isOptional />
                )}
                {progress && (
                  <p role="status">
                    <progress aria-label="Progress" max={total} value={progress.runs + progress.refused} />
                    {Format.count(progress.runs + progress.refused, "run")} so far. Keep this tab open.
                  </p>
                )}
              </ChangeForm>
            )}
          </Current>
        )}
    </Dialog>
  )
}

const onlyNameOf = ({ counts }: Counts): string | undefined =>
  counts.every(({ name }) => name === counts[0]!.name) ? counts[0]?.name : undefined

const Report = ({ error, reason, refused, runs, total }: Progress & { readonly total: number }): JSX.Element => (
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
    {runs + refused < total && <p>The others were not reached, or have changed their status meanwhile.</p>}
    <Failure error={error} />
  </>
)
