/** Edits a value. Saving is a compare-and-swap with the version that the edit began with. */
import type { JSX } from "preact"
import { useEffect, useMemo, useRef, useState } from "preact/hooks"
import * as Json from "../../text/Json.ts"
import { ChangeForm, Field, type Values } from "../../ui/Form.tsx"
import { Notice } from "../../ui/Parts.tsx"
import { Difference } from "./Difference.tsx"
import * as Draft from "./Draft.ts"
import * as Keys from "./Keys.ts"

interface Props {
  /** For a new key, the start of its name, which the user completes. */
  readonly name: string
  readonly base: Keys.Version | undefined
  readonly onSaved: (key: string) => void
  readonly onCancel: () => void
}

export const Editor = ({ base: given, name, onCancel, onSaved }: Props): JSX.Element => {
  // Later readings of the key must not become the base.
  const [base] = useState(given)
  const [draft, setDraft] = useState(() => Draft.of(base?.value ?? ""))
  const [conflict, setConflict] = useState<{ readonly key: string; readonly present: Keys.Version | undefined }>()
  const area = useRef<HTMLTextAreaElement>(null)
  const value = useMemo(() => Draft.valueOf(draft), [draft])
  const wasJson = useMemo(() => Json.isStructured(base?.value ?? ""), [base])
  const jsonFault = useMemo(() => wasJson && value !== undefined ? Json.faultOf(value) : undefined, [value, wasJson])
  const other = useMemo(
    () => value === undefined ? undefined : (draft.form === "hex" ? Draft.of : Draft.inHex)(value),
    [draft, value]
  )

  useEffect(() => {
    const keyField = area.current!.form!.querySelector("input")
    ;(keyField ?? area.current!).focus()
    keyField?.setSelectionRange(name.length, name.length)
  }, [])

  const save = async ({ key: typed }: Values): Promise<void> => {
    if (value === undefined) {
      throw new Error("the value is not hex: write each byte as two of the digits 0 to 9 and a to f")
    }
    const key = base === undefined ? typed! : name
    const written = await Keys.write(key, conflict?.key === key ? conflict.present : base, value)
    if (written.isDone) onSaved(key)
    else setConflict({ key, present: written.present })
  }

  return (
    <ChangeForm
      submit={conflict === undefined ? "Save" : conflict.present === undefined ? "Create again" : "Overwrite"}
      isDangerous={conflict?.present !== undefined}
      run={save}
      onCancel={onCancel}
      others={other !== undefined && other.form !== draft.form && (
        <button type="button" class="first" onClick={() => setDraft(other)}>
          Edit as {other.form === "hex" ? "hex" : "text"}
        </button>
      )}
    >
      {base === undefined && <Field label="Key" name="key" initial={name} />}
      <label class="field">
        {draft.form === "hex" ? "Value in hex" : "Value"}
        <textarea
          ref={area}
          rows={12}
          spellcheck={false}
          autocapitalize="off"
          value={draft.text}
          onInput={({ currentTarget }) => setDraft({ ...draft, text: currentTarget.value })}
        />
      </label>
      {jsonFault !== undefined && <Notice tone="warning">The value was JSON, and is not any more: {jsonFault}</Notice>}
      {conflict !== undefined && <Conflict present={conflict.present} isNew={base === undefined} value={value ?? ""} />}
    </ChangeForm>
  )
}

const Conflict = (
  { isNew, present, value }: {
    readonly present: Keys.Version | undefined
    readonly isNew: boolean
    readonly value: string
  }
): JSX.Element => (
  <>
    <Notice tone="bad">
      <strong>Conflict: nothing was saved.</strong> {present === undefined
        ? "The key was deleted meanwhile."
        : `${
          isNew ? "The key exists already" : "The key was changed meanwhile"
        }, at revision ${present.modRevision}. Overwriting it makes this change:`}
    </Notice>
    {present !== undefined && <Difference before={present.value} after={value} />}
  </>
)
