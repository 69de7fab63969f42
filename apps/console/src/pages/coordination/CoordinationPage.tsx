/** Locks and elections, and the leases below them. */
import type { JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { Links, Notice, Page } from "../../ui/Parts.tsx"
import type { PageProps } from "../PageProps.ts"
import { Lease, Leases } from "./Leases.tsx"
import { Locks } from "./Locks.tsx"

export const CoordinationPage = ({ params: { after, lease, name, view }, me }: PageProps): JSX.Element => {
  const isLeases = view === "leases"
  const links = [
    { title: "Locks and elections", href: Address.href("coordination"), isCurrent: !isLeases },
    { title: "Leases", href: Address.href("coordination", { view: "leases" }), isCurrent: isLeases }
  ]
  return (
    <Page title="Coordination">
      <Links kind="tabs" label="Views" links={links} />
      {me?.mayDoAll === false && <Notice>You see only the locks and leases whose keys you may read.</Notice>}
      {!isLeases
        ? <Locks name={name} after={after} />
        : lease === undefined
        ? <Leases after={after} />
        : <Lease id={lease} after={after} />}
    </Page>
  )
}
