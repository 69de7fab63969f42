/** The members for a user who cannot log in: a token needs a leader. The password serves one request, and is not kept. */
import type { JSX } from "preact"
import { useState } from "preact/hooks"
import { basic } from "../../api/Logins.ts"
import * as Rest from "../../api/Rest.ts"
import type { Cluster } from "../../api/Types.ts"
import * as Format from "../../text/Format.ts"
import { Action } from "../../ui/Action.tsx"
import { Field } from "../../ui/Form.tsx"
import { Card, Notice } from "../../ui/Parts.tsx"
import { Overview } from "./Overview.tsx"

export const Snapshot = (): JSX.Element => {
  const [taken, take] = useState<{ readonly cluster: Cluster; readonly millis: number }>()
  const show = (
    <Action
      label="Show the members"
      title="Show the members once"
      run={async ({ password, user }) =>
        take({
          cluster: await Rest.get("cluster", {}, { authorization: basic(user!.trim(), password!) }),
          millis: Date.now()
        })}
    >
      <Field label="User" name="user" kind="username" />
      <Field label="Password" name="password" kind="current-password" />
    </Action>
  )
  return (
    <>
      <Card title="A login needs a leader" actions={show}>
        <p class="muted">Until there is one, your password can show the members as they are at that moment.</p>
      </Card>
      {taken && (
        <>
          <Notice tone="warning">
            <strong>As of {Format.clock(taken.millis)}.</strong> This view does not change.
          </Notice>
          <Overview cluster={taken.cluster} mayChange={false} />
        </>
      )}
    </>
  )
}
