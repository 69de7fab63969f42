/** Users and roles. A user without the role root sees only its own permissions. */
import type { JSX } from "preact"
import { useRest } from "../../api/Live.ts"
import { logIn } from "../../api/Logins.ts"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import * as UserToken from "../../api/UserToken.ts"
import * as Limits from "../../Limits.ts"
import { Action } from "../../ui/Action.tsx"
import { Current } from "../../ui/Current.tsx"
import { Field, Filter } from "../../ui/Form.tsx"
import { Badge, Card, Name, Notice, Page } from "../../ui/Parts.tsx"
import { Table } from "../../ui/Table.tsx"
import type { PageProps } from "../PageProps.ts"
import { GrantPermission, Permissions } from "./Permissions.tsx"
import { Users } from "./Users.tsx"

type Access = Answer<"access", "list">

export const UsersPage = ({ me, params }: PageProps): JSX.Element => (
  <Page title="Users and roles">
    {me?.mayDoAll === false ? <Own /> : <All filter={params.name ?? ""} />}
  </Page>
)

const Own = (): JSX.Element => (
  <Card title="Your permissions">
    <Current live={useRest<Answer<"access", "me">>("me", {}, Limits.slowPollMillis)}>
      {({ permissions }) => <Permissions permissions={permissions} />}
    </Current>
    <p class="muted">Only a user with the role root sees and changes the others.</p>
  </Card>
)

const All = ({ filter }: { readonly filter: string }): JSX.Element => (
  <Current live={useRest<Access>("access", {}, Limits.slowPollMillis)}>
    {(access) => <Lists access={access} filter={filter} />}
  </Current>
)

const Lists = ({ access, filter }: { readonly access: Access; readonly filter: string }): JSX.Element => {
  const users = access.users.filter(({ name }) => name.includes(filter))
  const roles = access.roles.filter(({ name }) => name.includes(filter))
  const isCut = Math.max(users.length, roles.length) > Limits.rowsMax
  return (
    <>
      <Authorization isOn={access.enabled} />
      {(isCut || filter !== "") && (
        <Filter page="users">
          <Field label="Names that contain" name="name" initial={filter} isOptional />
        </Filter>
      )}
      {isCut && <Notice>Each list shows its first {Limits.rowsMax} rows. The filter finds the others.</Notice>}
      <Users
        users={users.slice(0, Limits.rowsMax)}
        roles={[...new Set([...access.roles.map(({ name }) => name), "root"])]}
      />
      <Roles roles={roles.slice(0, Limits.rowsMax)} />
    </>
  )
}

const Authorization = ({ isOn }: { readonly isOn: boolean }): JSX.Element => (
  <Card
    title={<>Authorization {isOn ? <Badge tone="good">On</Badge> : <Badge tone="warning">Off</Badge>}</>}
    actions={isOn ? <TurnOff /> : <TurnOn />}
  >
    <p class="muted">
      {isOn
        ? "Each client needs a login, and may do only what its roles allow."
        : `Each client that the port admits may do everything. ${whoIsAdmitted()}`}
    </p>
  </Card>
)

const whoIsAdmitted = (): string =>
  UserToken.isKept()
    ? "By default, the port of an application admits only the system user who runs it, and clients with that user's token."
    : "By default, a port admits only its own machine, and clients with a certificate."

const TurnOff = (): JSX.Element => (
  <Action
    label="Turn off"
    title="Turn authorization off"
    isDangerous
    run={() => Rest.change("PATCH", "access", { enabled: false })}
  >
    <p>Each client that the port admits can then read and write all keys, and change the members. {whoIsAdmitted()}</p>
  </Action>
)

/** The member accepts this only from root, so that no one locks themselves out. */
const TurnOn = (): JSX.Element => (
  <Action
    label="Turn on"
    title="Turn authorization on"
    run={async ({ password }) => {
      if (password) await logIn("root", password)
      await Rest.change("PATCH", "access", { enabled: true })
    }}
  >
    <p>Clients without a login lose their access at once. First add the user root, and give it the role root.</p>
    <Field
      label="Password of root"
      name="password"
      kind="current-password"
      hint="Leave it empty if this browser has the certificate of root."
      isOptional
    />
  </Action>
)

const Roles = ({ roles }: Pick<Access, "roles">): JSX.Element => (
  <Card
    title="Roles"
    actions={
      <Action
        label="Add role"
        title="Add a role"
        run={({ name }) => Rest.change("POST", "roles", { name: name?.trim() })}
      >
        <Field label="Name" name="name" />
      </Action>
    }
  >
    <Table
      rows={roles}
      keyOf={({ name }) => name}
      empty="There are no roles besides root, which may do everything."
      columns={{
        Role: ({ name }) => <Name text={name} />,
        Permissions: ({ name, permissions }) =>
          name === "root" ? "Everything" : <Permissions role={name} permissions={permissions} />,
        Actions: ({ name }) =>
          name !== "root" && (
            <>
              <GrantPermission role={name} />
              <Action
                label="Delete"
                title={`Delete the role ${name}`}
                isDangerous
                run={async () => Rest.change("DELETE", Rest.path`roles/${name}`)}
              >
                <p>Its users lose its permissions at once.</p>
              </Action>
            </>
          )
      }}
    />
  </Card>
)
