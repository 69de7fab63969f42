/** One key: its value or its history, and the ways to change it. */
import type { JSX } from "preact"
import { useMemo, useRef, useState } from "preact/hooks"
import * as Address from "../../api/Address.ts"
import { useLive } from "../../api/Live.ts"
import * as Bytes from "../../text/Bytes.ts"
import * as Format from "../../text/Format.ts"
import { Action } from "../../ui/Action.tsx"
import { Current } from "../../ui/Current.tsx"
import { Card, Empty, Facts, Links, Name, Notice } from "../../ui/Parts.tsx"
import * as Draft from "./Draft.ts"
import { Editor } from "./Editor.tsx"
import { History } from "./History.tsx"
import * as Keys from "./Keys.ts"
import { KeyValue } from "./Kubernetes.tsx"
import * as Unsaved from "./Unsaved.ts"

interface Props {
  readonly name: string
  readonly params: Address.Params
}

export const KeyCard = ({ name, params }: Props): JSX.Element => {
  const live = useLive<Keys.Reading>(`key ${name}`, (known) => Keys.read(name, known))
  const [isEditing, setEditing] = useState(() => Unsaved.find(name, false) !== undefined)
  const { lastRevision, present, revision = 0 } = live.reading?.data ?? {}
  const from = Math.min(Math.max(Math.floor(Number(params.revision)), 0), revision) || lastRevision
  const isHistory = params.view === "history"
  const href = (changes: Address.Params): string => Address.href("keys", { ...params, ...changes })
  const edit = useRef<HTMLButtonElement>(null)
  const close = (): void => {
    setEditing(false)
    setTimeout(() => edit.current?.focus())
  }
  const isEditable = useMemo(() => Draft.isEditable(present?.value ?? ""), [present])

  const actions = present && !isEditing && (
    <>
      {isEditable
        ? <button ref={edit} type="button" onClick={() => setEditing(true)}>Edit</button>
        : <small>Too large to edit in hex: use dkvctl.</small>}
      <Action label="Delete" title="Delete this key" isDangerous run={() => Keys.change(name, present, undefined)}>
        <p>
          <Name text={name} /> is deleted for all clients.
        </p>
      </Action>
    </>
  )
  const tabs = [
    { title: "Value", href: href({ view: undefined, revision: undefined }), isCurrent: !isHistory },
    {
      title: "History",
      href: href({ view: "history", revision: present ? undefined : from?.toString() }),
      isCurrent: isHistory
    }
  ]
  return (
    <Card title={<Name text={name} />} actions={actions}>
      <Current live={live}>
        {() =>
          isEditing ?
            <Editor name={name} isNew={false} base={present} onSaved={close} onCancel={close} /> :
            from === undefined ?
            <Empty>There is no such key.</Empty> :
            (
              <>
                {present === undefined
                  ? (
                    <Notice tone="warning">
                      {lastRevision === undefined
                        ? "There is no such key now."
                        : "The key is deleted. Its history has the way back."}
                    </Notice>
                  )
                  : <About version={present} />}
                <Links kind="tabs" label="Views of the key" links={tabs} />
                {isHistory
                  ? <History key={params.revision} name={name} params={params} present={present} from={from} />
                  : present && (
                    <KeyValue name={name} value={present.value} form={params.form} hrefOf={(form) => href({ form })} />
                  )}
              </>
            )}
      </Current>
    </Card>
  )
}

const About = (
  { version: { createRevision, lease, modRevision, value, version } }: { readonly version: Keys.Version }
): JSX.Element => (
  <Facts
    facts={{
      Size: useMemo(() => Format.size(Bytes.sizeOf(value)), [value]),
      Version: version,
      Created: `revision ${createRevision}`,
      Changed: `revision ${modRevision}`,
      Lease: lease && <a href={Address.href("coordination", { view: "leases", lease })}>{lease}</a>
    }}
  />
)
