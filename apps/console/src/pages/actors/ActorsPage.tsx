/** One application of actors and workflows. */
import type { JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { Field, Filter } from "../../ui/Form.tsx"
import { Links, Page } from "../../ui/Parts.tsx"
import type { PageProps } from "../PageProps.ts"
import { useCatalog } from "./Catalog.ts"
import type { ViewProps } from "./Listing.tsx"
import { type List, lists, Messages, RetryAll } from "./Messages.tsx"
import { Overview } from "./Overview.tsx"
import { Runners } from "./Runners.tsx"
import { Search } from "./Search.tsx"
import { States } from "./States.tsx"
import { Workflows } from "./workflows/Workflows.tsx"

const MessageLists = ({ params, prefix }: ViewProps): JSX.Element => {
  const [list, { type }] = [params.view as List, params]
  const links = Object.entries(lists).map(([view, { title }]) => ({
    title: title.replace(" messages", ""),
    href: Address.href("actors", { prefix, view, type }),
    isCurrent: view === list
  }))
  return (
    <section class="card" aria-label={lists[list].title}>
      <div class="toolbar">
        <Filter page="actors" keep={{ prefix, view: list }}>
          <Field label="Type" name="type" initial={type} isOptional />
        </Filter>
        {list === "failed" && <RetryAll prefix={prefix} params={params} />}
      </div>
      <Links kind="segments" label="Lists" links={links} />
      <Messages prefix={prefix} params={params} list={list} />
    </section>
  )
}

const views = [
  { name: "overview", title: "Overview", View: Overview },
  { name: "workflows", title: "Workflows", View: Workflows },
  { name: "states", title: "States", View: States },
  { name: "inbox", title: "Messages", View: MessageLists },
  { name: "runners", title: "Runners", View: Runners }
]

export const ActorsPage = ({ applications, params }: PageProps): JSX.Element => {
  const { prefix = applications[0] ?? "actors/", view = "" } = params
  const current = views.find(({ name }) => name === (Object.hasOwn(lists, view) ? "inbox" : view)) ?? views[0]!
  const View = params.find === undefined ? current.View : Search
  const catalog = useCatalog(prefix)
  const href = (prefix: string, view: string): string => Address.href("actors", { prefix, view })
  return (
    <Page
      title="Actors"
      actions={
        <>
          <search>
            <Filter page="actors" keep={{ prefix }} label="Find">
              <Field
                label="Key of a run, or id of an actor"
                example="Key of a run, or id of an actor"
                name="find"
                initial={params.find}
              />
            </Filter>
          </search>
          <Filter key={prefix} page="actors" keep={{ view: current.name }} label="Open">
            <Field label="Prefix" name="prefix" initial={prefix} />
          </Filter>
        </>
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
        links={views.map((view) => ({
          title: view.title,
          href: href(prefix, view.name),
          isCurrent: view.View === View
        }))}
      />
      <View catalog={catalog} prefix={prefix} params={params} />
    </Page>
  )
}
