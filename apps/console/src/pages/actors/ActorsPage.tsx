/** One application of actors and workflows. */
import type { JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { Field, Filter } from "../../ui/Form.tsx"
import { Links, Page } from "../../ui/Parts.tsx"
import type { PageProps } from "../PageProps.ts"
import type { ViewProps } from "./Listing.tsx"
import { type List, lists, Messages } from "./Messages.tsx"
import { Runners } from "./Runners.tsx"
import { States } from "./States.tsx"
import { Workflows } from "./Workflows.tsx"

const messages = (list: List) => ({ params, prefix }: ViewProps): JSX.Element => (
  <section class="card" aria-label={lists[list]}>
    <Filter page="actors" keep={{ prefix, view: list }}>
      <Field label="Type" name="type" initial={params.type} isOptional />
    </Filter>
    <Messages prefix={prefix} params={params} list={list} />
  </section>
)

const views = [
  { name: "runners", title: "Runners", View: Runners },
  { name: "states", title: "States", View: States },
  { name: "workflows", title: "Workflows", View: Workflows },
  { name: "inbox", title: "Inbox", View: messages("inbox") },
  { name: "timers", title: "Timers", View: messages("timers") },
  { name: "failed", title: "Failed", View: messages("failed") }
]

export const ActorsPage = ({ applications, params }: PageProps): JSX.Element => {
  const { prefix = applications[0] ?? "actors/" } = params
  const current = views.find(({ name }) => name === params.view) ?? views[0]!
  const href = (prefix: string, view: string): string => Address.href("actors", { prefix, view })
  return (
    <Page
      title="Actors"
      actions={
        <Filter key={prefix} page="actors" keep={{ view: current.name }} label="Open">
          <Field label="Prefix" name="prefix" initial={prefix} />
        </Filter>
      }
    >
      {applications.length > 1 && (
        <Links
          kind="segments"
          label="Applications"
          links={applications.map((each) => ({
            title: each,
            href: href(each, current.name),
            isCurrent: each === prefix
          }))}
        />
      )}
      <Links
        kind="tabs"
        label="Views"
        links={views.map((view) => ({ title: view.title, href: href(prefix, view.name), isCurrent: view === current }))}
      />
      <current.View prefix={prefix} params={params} />
    </Page>
  )
}
