/** The frame around all pages: navigation, the state of the member, and the login. */
import type { JSX } from "preact"
import { useEffect, useRef } from "preact/hooks"
import * as Address from "../api/Address.ts"
import { refresh, useLive, useRest } from "../api/Live.ts"
import { logOut } from "../api/Logins.ts"
import * as Rest from "../api/Rest.ts"
import * as Session from "../api/Session.ts"
import { useStore } from "../api/Store.ts"
import type { Answer, Me, Status } from "../api/Types.ts"
import * as UserToken from "../api/UserToken.ts"
import * as Limits from "../Limits.ts"
import { ActorsPage, SchedulesPage, WorkflowsPage } from "../pages/actors/ActorsPage.tsx"
import { ClusterPage } from "../pages/cluster/ClusterPage.tsx"
import { CoordinationPage } from "../pages/coordination/CoordinationPage.tsx"
import { GossipPage } from "../pages/gossip/GossipPage.tsx"
import { KeysPage } from "../pages/keys/KeysPage.tsx"
import type { PageProps } from "../pages/PageProps.ts"
import { UsersPage } from "../pages/users/UsersPage.tsx"
import { Confirmation } from "../ui/Action.tsx"
import { Badge, Empty, Links, Name, Page } from "../ui/Parts.tsx"
import { Home } from "./Home.tsx"
import { Login } from "./Login.tsx"
import * as Theme from "./Theme.tsx"
import { TokenForm } from "./TokenForm.tsx"
import { OutageBanner } from "./OutageBanner.tsx"
import { Leaving, UnconfirmedLogout } from "./UnconfirmedLogout.tsx"

const pages = new Map<string, { readonly title: string; readonly View: (props: PageProps) => JSX.Element }>([
  ["cluster", { title: "Cluster", View: ClusterPage }],
  ["keys", { title: "Keys", View: KeysPage }],
  ["coordination", { title: "Coordination", View: CoordinationPage }],
  ["actors", { title: "Actors", View: ActorsPage }],
  ["workflows", { title: "Workflows", View: WorkflowsPage }],
  ["schedules", { title: "Schedules", View: SchedulesPage }],
  ["gossip", { title: "Gossip", View: GossipPage }],
  ["users", { title: "Users", View: UsersPage }]
])

/** The links between these pages keep the prefix. */
const isOfApplication = (page: string): boolean => ["actors", "workflows", "schedules"].includes(page)

const missing = {
  title: "Not found",
  View: (): JSX.Element => (
    <Page title="Not found">
      <Empty>The console has no page with this address.</Empty>
    </Page>
  )
}

export const App = (): JSX.Element =>
  useStore(Session.state) === "leaving"
    ? <Leaving />
    : <Frame />

const Frame = (): JSX.Element => {
  const { page, params } = useStore(Address.current)
  const session = useStore(Session.state)
  const status = useLive("status", () => Rest.get<Status>("status", {}, { millis: Limits.statusMillis }))
  const slowly = Limits.navigationPollMillis
  const me = useRest<Me>("me", {}, slowly).reading?.data
  const members = useRest<Answer<"cluster", "members">>("members", { stale: true }, slowly).reading?.data.members
  const applications =
    useRest<Answer<"actors", "applications">>("actors", {}, Limits.searchPollMillis).reading?.data.prefixes ?? []
  const hasGossip = useRest("gossip", {}, slowly).reading !== undefined
  const { title, View } = page === "" ? { title: "", View: Home } : pages.get(page) ?? missing
  const main = useRef<HTMLElement>(null)
  const member = status.reading?.data

  useEffect(() => void (document.title = [title, member?.name, "dkv"].filter(Boolean).join(" · ")), [
    title,
    member?.name
  ])
  // The slow readings must not wait for their turn after an outage.
  const isServing = !status.isOld && member?.leader !== null
  const wasServing = useRef(isServing)
  useEffect(() => {
    if (isServing && !wasServing.current) refresh("return")
    wasServing.current = isServing
  }, [isServing])
  // A link that is gone with its view would leave the keyboard at the top of the page.
  useEffect(
    () =>
      Address.current.listen(() =>
        setTimeout(() => document.activeElement === document.body && main.current?.focus({ preventScroll: true }))
      ),
    []
  )
  useEffect(() => scrollTo(0, 0), [page, params.after, params.id, page === "actors" && params.view])

  const hasActors = applications.length > 0 || isOfApplication(page)
  const isOffered: Readonly<Record<string, boolean>> = {
    actors: hasActors,
    workflows: hasActors,
    schedules: hasActors,
    gossip: hasGossip
  }
  const links = [...pages].filter(([name]) => name === page || (isOffered[name] ?? true))
    .map(([name, { title }]) => ({
      title,
      href: Address.href(name, [name, page].every(isOfApplication) ? { prefix: params.prefix } : {}),
      isCurrent: name === page
    }))
  return (
    <>
      <header class="top">
        <button type="button" class="skip" onClick={() => main.current?.focus()}>Skip to the content</button>
        <div class="brand">
          <strong>dkv</strong>
          {member && <Name text={member.name} />}
        </div>
        <Links kind="pages" label="Pages" links={links} />
        <div class="actions">
          {me?.enabled === false && <Badge>No authorization</Badge>}
          {me?.user !== undefined && <Name text={me.user} />}
          {(Session.token() !== null || UserToken.isKept()) && <button type="button" onClick={logOut}>Log out</button>}
          <Theme.Switch />
        </div>
      </header>
      <main ref={main} class="stack" tabIndex={-1}>
        <div class="trouble">
          {session === "open" && <UnconfirmedLogout />}
          <OutageBanner status={status} members={members ?? []} />
        </div>
        <View params={params} me={me} applications={applications} />
      </main>
      <Confirmation />
      {session === "closed" && <TokenForm />}
      {(session === "needed" || session === "ended") && <Login hasEnded={session === "ended"} earlierUser={me?.user} />}
    </>
  )
}
