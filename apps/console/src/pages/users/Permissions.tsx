/** The permissions of a role. */
import type { JSX } from "preact"
import * as Rest from "../../api/Rest.ts"
import { boundsOf } from "../../api/Rights.ts"
import type { Answer, Permission } from "../../api/Types.ts"
import { Action } from "../../ui/Action.tsx"
import { Choice, Field } from "../../ui/Form.tsx"
import { Badge, Name } from "../../ui/Parts.tsx"

const kinds = { read: "Read", write: "Write", readwrite: "Read and write" } as const

const Range = ({ permission }: { readonly permission: Permission }): JSX.Element => {
  const { from, key, prefix, to } = boundsOf(permission)
  if (key) {
    return (
      <>
        the key <Name text={key} />
      </>
    )
  }
  if (from) {
    return (
      <>
        keys from <Name text={from} />
        {to && (
          <>
            {" "}
            to before <Name text={to} />
          </>
        )}
      </>
    )
  }
  return prefix
    ? (
      <>
        keys that begin with <Name text={prefix} />
      </>
    )
    : <>all keys</>
}

/** With a role, each permission can be revoked. */
export const Permissions = (
  { permissions, role }: { readonly permissions: ReadonlyArray<Permission>; readonly role?: string }
): JSX.Element =>
  permissions.length === 0 ? <span class="muted">None</span> : (
    <ul class="stack tight">
      {permissions.map((permission) => (
        <li key={JSON.stringify(permission)}>
          <Badge>{kinds[permission.kind]}</Badge> <Range permission={permission} /> {role !== undefined && (
            <Action
              symbol="×"
              label="Revoke"
              title={`Revoke this permission of ${role}`}
              isDangerous
              run={async () => Rest.change("POST", Rest.path`roles/${role}/revoke`, permission)}
            >
              <p>
                Its users lose the permission for <Range permission={permission} /> at once.
              </p>
            </Action>
          )}
        </li>
      ))}
    </ul>
  )

/** A role has one permission for the same keys, and a grant replaces it. So Write on top of Read is sent as both. */
export const GrantPermission = ({ role }: { readonly role: string }): JSX.Element => (
  <Action
    label="Add permission"
    title={`Add a permission to ${role}`}
    run={async ({ kind, range, text = "" }) => {
      // An empty prefix would be all keys.
      if ((range === "all") !== (text === "")) {
        throw new Error(
          text === "" ? "the key or prefix is missing" : "all keys need no prefix: empty that field, or choose a prefix"
        )
      }
      const field = range === "key" ? "key" : "prefix"
      const wanted = JSON.stringify(boundsOf({ kind: "read", [field]: text }))
      // The page may not yet show a permission that was just added.
      const { roles } = await Rest.get<Answer<"access", "list">>("access")
      const permissions = roles.find(({ name }) => name === role)?.permissions ?? []
      const isSecond = permissions.some((other) => JSON.stringify(boundsOf(other)) === wanted && other.kind !== kind)
      return Rest.change("POST", Rest.path`roles/${role}/grant`, { kind: isSecond ? "readwrite" : kind, [field]: text })
    }}
  >
    <Choice label="Allow" name="kind" options={Object.entries(kinds)} />
    <Choice
      label="For"
      name="range"
      options={[["prefix", "Keys with a prefix"], ["key", "One key"], ["all", "All keys"]]}
    />
    <Field label="Prefix or key" name="text" example="config/" isOptional />
  </Action>
)
