/** The pages of an application: Actors, Workflows and Schedules. */
import type { JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { Field, Filter } from "../../ui/Form.tsx"
import { type Children, Links, Page } from "../../ui/Parts.tsx"
import type { PageProps } from "../PageProps.ts"
import { useCatalog } from "./Catalog.ts"
import type { ViewProps } from "./Listing.tsx"
import { type List, lists, Messages, RetryAll } from "./Messages.tsx"
import { Overview } from "./Overview.tsx"
import { Runners } from "./Runners.tsx"
import { Search } from "./Search.tsx"
import { States } from "./States.tsx"
import { Schedules } from "./workflows/Schedules.tsx"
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
  { name: "states", title: "States", View: States },
  { name: "inbox", title: "Messages", View: MessageLists },
  { name: "runners", title: "Runners", View: Runners }
]

export const ActorsPage = (props: PageProps): JSX.Element => {
  const { find, view = "" } = props.params
  const current = views.find(({ name }) => name === (Object.hasOwn(lists, view) ? "inbox" : view)) ?? views[0]!
  const links = views.map(({ name, title }) => ({
    title,
    href: Address.href("actors", { prefix: prefixOf(props), view: name }),
    isCurrent: name === current.name && find === undefined
  }))
  return (
    <Frame {...props} page="actors" title="Actors" view={current.name} View={current.View}>
      <Links kind="tabs" label="Views" links={links} />
    </Frame>
  )
}

export const WorkflowsPage = (props: PageProps): JSX.Element => (
  <Frame {...props} page="workflows" title="Workflows" View={Workflows} />
)

export const SchedulesPage = (props: PageProps): JSX.Element => (
  <Frame {...props} page="schedules" title="Schedules" View={Schedules} />
)

const prefixOf = ({ applications, params }: PageProps): string => params.prefix ?? applications[0] ?? "actors/"

interface FrameProps extends PageProps, Children {
  readonly page: string
  readonly title: string
  readonly view?: string
  readonly View: (props: ViewProps) => JSX.Element
}

/** The search, and the choice of the application. */
const Frame = (props: FrameProps): JSX.Element => {
  const { applications, children, page, params, title, view } = props
  const prefix = prefixOf(props)
  const View = params.find === undefined ? props.View : Search
  const catalog = useCatalog(prefix)
  return (
    <Page
      title={title}
      actions={
        <>
          <search>
            <Filter page={page} keep={{ prefix }} label="Find">
              <Field
                label="Key of a run, or id of an actor"
                example="Key of a run, or id of an actor"
                name="find"
                initial={params.find}
              />
            </Filter>
          </search>
          <Filter key={prefix} page={page} keep={{ view }} label="Open">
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
            href: Address.href(page, { prefix: each, view }),
            isCurrent: each === prefix
          }))}
        />
      )}
      {children}
      <View catalog={catalog} prefix={prefix} params={params} />
    </Page>
  )
}
