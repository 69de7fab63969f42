/** The table of users. */
import type { JSX } from "preact"
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import { Action } from "../../ui/Action.tsx"
import { Choice, Field, type Values } from "../../ui/Form.tsx"
import { Card, Name } from "../../ui/Parts.tsx"
import { Table } from "../../ui/Table.tsx"

type User = Answer<"access", "list">["users"][number]

const PasswordFields = ({ isOptional }: { readonly isOptional: boolean }): JSX.Element => (
  <>
    <Field
      label="Password"
      name="password"
      kind="new-password"
      isOptional={isOptional}
      {...isOptional && { hint: "Without one, the user logs in only with a certificate." }}
    />
    <Field label="Password again" name="again" kind="new-password" isOptional={isOptional} />
  </>
)

const passwordOf = ({ again, password = "" }: Values): string => {
  if (password !== again) throw new Error("the two passwords differ: type them again")
  return password
}

/** `roles` are the names of all that a user can get. */
export const Users = (
  { roles, users }: { readonly users: ReadonlyArray<User>; readonly roles: ReadonlyArray<string> }
): JSX.Element => (
  <Card
    title="Users"
    actions={
      <Action
        label="Add user"
        title="Add a user"
        run={async (values) =>
          Rest.change("POST", "users", { name: values.name?.trim(), password: passwordOf(values) })}
      >
        <Field label="Name" name="name" />
        <PasswordFields isOptional />
      </Action>
    }
  >
    <Table
      rows={users}
      keyOf={({ name }) => name}
      empty="There are no users."
      columns={{
        User: ({ name }) => <Name text={name} />,
        Login: ({ hasPassword }) => hasPassword ? "Password" : "Certificate only",
        Roles: (user) => <RolesOf user={user} />,
        Actions: ({ name, roles: own }) => {
          const others = roles.filter((role) => !own.includes(role))
          return (
            <>
              {others.length > 0 && (
                <Action
                  label="Give role"
                  title={`Give ${name} a role`}
                  run={async ({ role }) => Rest.change("PUT", Rest.path`users/${name}/roles/${role!}`)}
                >
                  <Choice label="Role" name="role" options={others.map((role) => [role, role])} />
                </Action>
              )}
              <Action
                label="Set password"
                title={`Set the password of ${name}`}
                run={async (values) => Rest.change("PATCH", Rest.path`users/${name}`, { password: passwordOf(values) })}
              >
                <p>All logins with the old password end.</p>
                <PasswordFields isOptional={false} />
              </Action>
              <Action
                label="Delete"
                title={`Delete the user ${name}`}
                isDangerous
                run={async () => Rest.change("DELETE", Rest.path`users/${name}`)}
              >
                <p>Its clients lose their access at once. Its keys stay.</p>
              </Action>
            </>
          )
        }
      }}
    />
  </Card>
)

const RolesOf = ({ user: { name, roles } }: { readonly user: User }): JSX.Element =>
  roles.length === 0 ? <span class="muted">None</span> : (
    <ul class="actions">
      {roles.map((role) => (
        <li key={role} class="chip">
          <Name text={role} />
          <Action
            symbol="×"
            label="Take role"
            title={`Take the role ${role} from ${name}`}
            isDangerous
            run={async () => Rest.change("DELETE", Rest.path`users/${name}/roles/${role}`)}
          >
            <p>The user loses its permissions at once.</p>
          </Action>
        </li>
      ))}
    </ul>
  )
