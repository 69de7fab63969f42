/** The runs of a filter, with their counts by status. */
import type { JSX } from "preact"
import { useState } from "preact/hooks"
import * as Address from "../../../api/Address.ts"
import { useLive } from "../../../api/Live.ts"
import * as Rest from "../../../api/Rest.ts"
import * as Limits from "../../../Limits.ts"
import { Field, Filter } from "../../../ui/Form.tsx"
import { Links } from "../../../ui/Parts.tsx"
import { Tiles, type Totals } from "../Attention.tsx"
import { Start } from "../Calls.tsx"
import { Listing, type ViewProps } from "../Listing.tsx"
import { Hold, HoldNotices } from "./Holds.tsx"
import { labelsIn, paramsOf } from "./Labels.tsx"
import { Many } from "./Many.tsx"
import { RunPage } from "./RunPage.tsx"
import { columnsOf, type Counts, failingOf, keyOf, type Run, RunLink, statuses, sumOf } from "./Runs.tsx"

export const Workflows = (props: ViewProps): JSX.Element =>
  props.params.name !== undefined && props.params.id !== undefined
    ? <RunPage {...props} />
    : <List key={Rest.queryOf({ ...props.params, prefix: props.prefix })} {...props} />

/** The console shows times in the zone of the browser, but a member takes a date without a zone for UTC. */
const zoned = (text: string | undefined): string | undefined => {
  const [, day, time = "00:00"] = /^(\d{4}-\d\d-\d\d)(?:[T ]([\d:.]+))?$/.exec(text ?? "") ?? []
  const date = new Date(`${day}T${time}`)
  return date.getDate() === Number(day?.slice(-2)) ? date.toISOString() : text
}

const List = (props: ViewProps): JSX.Element => {
  const { params: { name, since, status, until, waitsFor }, prefix } = props
  const label = labelsIn(props.params)
  const failing = props.params.failing === "true" || undefined
  const within = { prefix, name, status, failing: failing && "true", since, until, waitsFor, ...paramsOf(label) }
  const query = { prefix, name, label, waitsFor, since: zoned(since), until: zoned(until) }
  const isScan = label.concat(waitsFor ?? []).length > 1
  const { counts, totals } = useLive("counts", async () => {
    const totals = await Rest.get<Totals>("actors/totals", { prefix })
    return { totals, ...totals.hasAllRuns && await Rest.get<Counts>("actors/workflow-counts", query) }
  }, isScan ? Limits.scanPollMillis : Limits.slowPollMillis).reading?.data ?? {}
  const holds = totals?.holds ?? []
  const countsOf = (status: string | undefined, failing: true | undefined) =>
    counts && (failing ? failingOf(counts) : counts).filter((each) => each.status === (status ?? each.status))
  const link = (title: string, own?: string, ownFailing?: true) => ({
    title,
    count: counts && sumOf(countsOf(own, ownFailing)!),
    href: Address.href("workflows", { ...within, status: own, failing: ownFailing }),
    isCurrent: own === status && ownFailing === failing
  })
  const isWhole = Object.keys(props.params).every((name) => name === "prefix" || props.params[name] === undefined)
  const [selected, select] = useState<ReadonlyArray<Run>>([])
  const withBox = (run: Run): JSX.Element => {
    const others = selected.filter((each) => keyOf(each) !== keyOf(run))
    return (
      <div class="selectable">
        <input
          type="checkbox"
          aria-label={`Select ${run.name} ${run.key ?? run.id}`}
          checked={others.length < selected.length}
          onChange={({ currentTarget }) => select(currentTarget.checked ? [...others, run] : others)}
        />
        <RunLink prefix={prefix} run={run} />
      </div>
    )
  }
  return (
    <section class="card" aria-label="Workflows">
      <HoldNotices prefix={prefix} holds={holds} />
      {isWhole && totals && <Tiles prefix={prefix} totals={{ ...totals, holds: [] }} />}
      <div class="toolbar crowded">
        <Filter page="workflows" keep={{ prefix, status, failing: within.failing }}>
          <Field label="Workflow" name="name" initial={name} suggestions={counts?.map(({ name }) => name)} isOptional />
          {Object.entries(paramsOf([...label, ""])).map(([name, text], at) => (
            <Field
              key={name}
              label={at === 0 ? "Label" : "And label"}
              name={name}
              initial={text}
              example="name=value"
              isOptional
            />
          ))}
          <Field label="Waits for the limit" name="waitsFor" initial={waitsFor} isOptional />
          <Field label="Started since" name="since" initial={since} example="such as 1h" isOptional />
          <Field label="Started before" name="until" initial={until} example="such as 2026-03-01" isOptional />
        </Filter>
        <Start {...props} />
        {!holds.some((hold) => hold.name === name) && <Hold prefix={prefix} name={name} />}
      </div>
      <Links
        kind="segments"
        label="Status"
        links={[
          link("All"),
          link("Failing", undefined, true),
          ...Object.entries(statuses).map(([each, [title]]) => link(title, each))
        ]}
      />
      <Many
        {...props}
        filter={{ ...query, status, failing }}
        counts={countsOf(status, failing) ?? []}
        selected={selected}
        onDone={() => select([])}
      />
      <Listing<Run>
        prefix={prefix}
        params={props.params}
        list="workflows"
        filter={{ ...query, status, failing }}
        keyOf={keyOf}
        empty="There are no such runs."
        onItems={(runs) => select((before) => runs.filter((run) => before.some((each) => keyOf(each) === keyOf(run))))}
        columns={{ ...columnsOf(prefix, within), Run: withBox }}
      />
    </section>
  )
}
