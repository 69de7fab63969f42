/** Edits a value. Saving is a compare-and-swap with the version that the edit began with. */
import type { JSX } from "preact"
import { useEffect, useMemo, useRef, useState } from "preact/hooks"
import * as Rights from "../../api/Rights.ts"
import type { Me } from "../../api/Types.ts"
import * as Json from "../../text/Json.ts"
import { ChangeForm, Field, type Values } from "../../ui/Form.tsx"
import { Notice } from "../../ui/Parts.tsx"
import { Difference } from "./Difference.tsx"
import * as Draft from "./Draft.ts"
import * as Keys from "./Keys.ts"
import * as Unsaved from "./Unsaved.ts"

interface Props {
  /** For a new key, the start of its name, which the user completes. */
  readonly name: string
  readonly isNew: boolean
  readonly base: Keys.Version | undefined
  readonly me: Me | undefined
  readonly onSaved: (key: string, revision: number) => void
  readonly onCancel: () => void
}

export const Editor = ({ base: given, isNew, me, name, onCancel, onSaved }: Props): JSX.Element => {
  // Later readings of the key must not become the base.
  const [first] = useState<Unsaved.Edit>(() =>
    Unsaved.find(name, isNew) ?? { base: given, draft: Draft.of(given?.value ?? ""), key: name }
  )
  const [edit, setEdit] = useState(first)
  const { base, draft } = edit
  /** The edit that was written without a check. The user cannot open its key. */
  const [written, setWritten] = useState<Unsaved.Edit>()
  const change = (changes: Partial<Unsaved.Edit>): void => {
    Unsaved.set(name, isNew, { ...edit, ...changes })
    setEdit({ ...edit, ...changes })
  }
  const setDraft = (draft: Draft.Draft): void => change({ draft })
  const isUnchecked = (key: string): boolean => Rights.may(me, "write", key) && !Rights.may(me, "read", key)
  /** Only its own button overwrites, so that a second Enter cannot. */
  const isForced = useRef(false)
  const [conflict, setConflict] = useState<{ readonly key: string; readonly present: Keys.Version | undefined }>()
  const area = useRef<HTMLTextAreaElement>(null)
  const value = useMemo(() => Draft.valueOf(draft), [draft])
  const wasJson = useMemo(() => Json.isStructured(base?.value ?? ""), [base])
  const jsonFault = useMemo(() => wasJson && value !== undefined ? Json.faultOf(value) : undefined, [value, wasJson])
  /** The form that the value can change to. */
  const other = value === undefined
    ? false
    : draft.form === "hex"
    ? Draft.inText(value) && "text"
    : Draft.fitsHex(value) && "hex"

  useEffect(() => {
    const keyField = area.current!.form!.querySelector("input")
    ;(keyField ?? area.current!).focus()
    keyField?.setSelectionRange(keyField.value.length, keyField.value.length)
  }, [])

  const save = async ({ key = name }: Values): Promise<void> => {
    const expected = isForced.current && conflict?.key === key ? conflict.present : base
    if (value === undefined) {
      throw new Error("the value is not hex: write each byte as two of the digits 0 to 9 and a to f")
    }
    if (isNew && key === name) throw new Error("the key has only the name of its folder: type its own name after that")
    if (isUnchecked(key)) {
      await Keys.writeUnchecked(key, value)
      Unsaved.set(name, isNew, undefined)
      return setWritten(edit)
    }
    const outcome = await Keys.write(key, expected, value)
    if (!outcome.isDone) return setConflict({ key, present: outcome.present })
    Unsaved.set(name, isNew, undefined)
    onSaved(key, outcome.revision)
  }

  const overwrite = (): void => {
    isForced.current = true
    area.current!.form!.requestSubmit()
    isForced.current = false
  }

  return (
    <ChangeForm
      submit={isUnchecked(edit.key) ? "Save or overwrite" : "Save"}
      run={save}
      onCancel={() => {
        Unsaved.set(name, isNew, undefined)
        onCancel()
      }}
      others={
        <div class="actions first">
          {other && (
            <button type="button" onClick={() => setDraft((other === "hex" ? Draft.inHex : Draft.of)(value!))}>
              Edit as {other}
            </button>
          )}
          {wasJson && jsonFault === undefined && draft.form !== "hex" && !draft.text.trim().includes("\n") && (
            <button type="button" onClick={() => setDraft({ ...draft, text: Json.indent(draft.text) })}>Indent</button>
          )}
        </div>
      }
    >
      {isNew && <Field label="Key" name="key" initial={first.key} onText={(key) => change({ key })} />}
      {isUnchecked(edit.key) && (
        <Notice tone={written === edit ? "good" : "warning"}>
          {written === edit
            ? "The key is saved. You may not read it."
            : "You may not read this key. If it exists, its value is overwritten."}
        </Notice>
      )}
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
      {conflict !== undefined && (
        <>
          <Conflict base={base} present={conflict.present} value={value ?? ""} />
          <div class="actions">
            <button type="button" class="primary danger" onClick={overwrite}>
              {conflict.present === undefined ? "Create again" : "Overwrite"}
            </button>
          </div>
        </>
      )}
    </ChangeForm>
  )
}

const Conflict = (
  { base, present, value }: Record<"base" | "present", Keys.Version | undefined> & { readonly value: string }
): JSX.Element => (
  <>
    <Notice tone="bad">
      <strong>Conflict: nothing was saved.</strong> {present === undefined
        ? `The key was deleted meanwhile. ${base?.lease === undefined ? "" : Keys.leaseWarning}`
        : `${
          base === undefined ? "The key exists already" : "The key was changed meanwhile"
        }, at revision ${present.modRevision}. Overwriting it makes this change:`}
    </Notice>
    {present !== undefined && <Difference before={present.value} after={value} />}
  </>
)
