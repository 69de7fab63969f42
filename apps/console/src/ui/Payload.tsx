/** The part of a form that takes a value: as the fields of its schema, or as JSON. */
import type { JSX } from "preact"
import { useContext, useEffect, useId, useRef, useState } from "preact/hooks"
import { RestError } from "../api/Rest.ts"
import * as Schemas from "../text/Schemas.ts"
import { Refusal, type Values } from "./Form.tsx"
import { Failure, sentence } from "./Parts.tsx"

/** The value of the `Payload` in a form. Throws if a text is no JSON. */
export const payloadOf = ({ payload = `{"issues":[]}` }: Values): unknown => {
  const { issues, value } = JSON.parse(payload) as ReturnType<typeof Schemas.valueOf>
  if (issues.length > 0) throw new RestError(400, issues[0]!.message, { issues })
  return value
}

/** Without a schema, it takes any JSON. Once the user has typed, it keeps its fields, because others would lose that text. */
export const Payload = (
  { label, schema: latest }: { readonly label: string; readonly schema: unknown }
): JSX.Element => {
  const [isJson, setJson] = useState(false)
  const [texts, setTexts] = useState<Values>({})
  const kept = useRef(latest)
  if (Object.keys(texts).length === 0) kept.current = latest
  const schema = kept.current
  const own = schema === undefined ? [Schemas.whole] : Schemas.fieldsOf(schema)
  const [fields, others] = isJson ? [[Schemas.whole], own] : [own, [Schemas.whole]]
  const read = Schemas.valueOf(fields, texts)
  const refusal = useContext(Refusal)
  const issues = refusal?.issues ?? []
  const hidden = useRef<HTMLInputElement>(null)
  useEffect(() => hidden.current?.form?.querySelector<HTMLElement>("[aria-invalid=true]")?.focus(), [refusal])
  const turn = (): void => {
    setTexts(Object.fromEntries(others.map((field) => [Schemas.nameOf(field), Schemas.textOf(field, read.value)])))
    setJson(!isJson)
  }
  return (
    <>
      <input ref={hidden} type="hidden" name="payload" value={JSON.stringify(read)} />
      {fields.map((field) => (
        <Input
          key={Schemas.nameOf(field)}
          field={field}
          label={field.path.join(".") || label}
          text={texts[Schemas.nameOf(field)] ?? ""}
          fault={Schemas.faultOf(field, issues)}
          onText={(text) => setTexts((texts) => ({ ...texts, [Schemas.nameOf(field)]: text }))}
        />
      ))}
      {own.some(({ kind, path }) => kind !== "json" || path.length > 0) && (
        <button type="button" class="link" disabled={read.issues.length > 0} onClick={turn}>
          Edit as {isJson ? "fields" : "JSON"}
        </button>
      )}
      {issues.some((issue) => !fields.some((field) => Schemas.faultOf(field, [issue]))) && <Failure error={refusal} />}
    </>
  )
}

interface InputProps {
  readonly field: Schemas.Field
  readonly label: string
  readonly text: string
  readonly fault: string | undefined
  readonly onText: (text: string) => void
}

const kinds = { text: "text", date: "date", number: "number", json: "JSON", choice: "" }

const Input = ({ fault, field, label, onText, text }: InputProps): JSX.Element => {
  const id = useId()
  const { example = "", hint, isNullable, isOptional, kind, options } = field
  const common = {
    id,
    value: text,
    spellcheck: false,
    autocomplete: "off",
    autocapitalize: "off",
    "aria-invalid": fault !== undefined,
    "aria-describedby": `${id}-kind ${id}-note`,
    onInput: ({ currentTarget }: Event) => onText((currentTarget as HTMLInputElement).value)
  } as const
  return (
    <div class="field">
      <div class="heading">
        <label for={id}>{label}</label>
        <small id={`${id}-kind`}>
          {[kinds[kind], (isOptional || isNullable) && "optional"].filter(Boolean).join(", ")}
        </small>
      </div>
      {options && (
        <select {...common}>
          <option value="">Choose…</option>
          {options.map((each, at) => <option key={at} value={JSON.stringify(each)}>{String(each)}</option>)}
        </select>
      )}
      {kind === "json" && <textarea {...common} rows={field.path.length === 0 ? 6 : 2} placeholder={example} />}
      {kind !== "json" && kind !== "choice" && <input type="text" {...common} placeholder={example} />}
      {(fault ?? hint) && <small id={`${id}-note`} class={fault && "fault"}>{fault ? sentence(fault) : hint}</small>}
    </div>
  )
}
