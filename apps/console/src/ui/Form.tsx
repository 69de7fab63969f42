/** Forms: fields, a filter that changes the address, and a form that makes a change. */
import { type ComponentChildren, type Context, createContext, type JSX } from "preact"
import { useEffect, useId, useState } from "preact/hooks"
import * as Address from "../api/Address.ts"
import { refresh } from "../api/Live.ts"
import { newIdempotencyKey, RestError } from "../api/Rest.ts"
import * as Bytes from "../text/Bytes.ts"
import { type Children, Failure } from "./Parts.tsx"

/** The texts of the fields by their names. */
export type Values = Readonly<Record<string, string>>

const valuesOf = (event: Event): Values => {
  event.preventDefault()
  const fields = (event.currentTarget as HTMLFormElement).querySelectorAll<HTMLInputElement>("[name]")
  return Object.fromEntries(Array.from(fields, (field) => [field.name, textOf(field)]))
}

/** A field cannot hold any bytes or line ends. So it shows its initial text with escapes, and that start stands for the original. */
const textOf = ({ dataset: { initial = "" }, value }: HTMLInputElement): string => {
  const shown = Bytes.printable(initial)
  return value.startsWith(shown) ? initial + value.slice(shown.length) : value
}

interface FieldProps {
  readonly label: string
  readonly name: string
  readonly initial?: string | undefined
  readonly hint?: string
  readonly example?: string
  readonly suggestions?: ReadonlyArray<string> | undefined
  readonly isOptional?: boolean
  readonly onText?: (text: string) => void
  /** What a password manager may fill in. The last two hide the text. */
  readonly kind?: "username" | "current-password" | "new-password"
}

export const Field = (
  { example, hint, initial, isOptional = false, kind, label, name, onText, suggestions }: FieldProps
): JSX.Element => {
  const id = useId()
  const common = {
    id,
    name,
    defaultValue: Bytes.printable(initial ?? ""),
    "data-initial": initial,
    placeholder: example ?? "",
    required: !isOptional,
    autocomplete: kind ?? "off",
    autocapitalize: "off",
    spellcheck: false,
    onInput: ({ currentTarget }: Event) => onText?.(textOf(currentTarget as HTMLInputElement)),
    "aria-describedby": hint && `${id}-hint`
  } as const
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {kind?.endsWith("password")
        ? <input type="password" {...common} />
        : <input type="text" {...common} {...suggestions && { list: `${id}-list` } as object} />}
      {suggestions && (
        <datalist id={`${id}-list`}>
          {[...new Set(suggestions)].map((each) => <option key={each} value={each} />)}
        </datalist>
      )}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  )
}

interface ChoiceProps extends Pick<FieldProps, "label" | "name" | "initial"> {
  readonly options: ReadonlyArray<readonly [value: string, title: string]>
  readonly onChoice?: (value: string) => void
}

export const Choice = ({ initial, label, name, onChoice, options }: ChoiceProps): JSX.Element => {
  const id = useId()
  const [chosen, choose] = useState(initial ?? options[0]?.[0])
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select
        id={id}
        name={name}
        value={chosen}
        onChange={({ currentTarget: { value } }) => (choose(value), onChoice?.(value))}
      >
        {options.map(([value, title]) => <option key={value} value={value}>{title}</option>)}
      </select>
    </div>
  )
}

/** Its fields become parameters of the address, after those in `keep`. */
export const Filter = (
  { children, keep = {}, label = "Filter", page }: Children & {
    readonly page: string
    readonly keep?: Address.Params
    readonly label?: string
  }
): JSX.Element => (
  <form key={location.hash} class="filter" onSubmit={(event) => Address.go(page, { ...keep, ...valuesOf(event) })}>
    {children}
    <button type="submit">{label}</button>
  </form>
)

/** The error of a form that is about its `Payload`, which shows it at the fields. */
export const Refusal: Context<RestError | undefined> = createContext<RestError | undefined>(undefined)

export interface Submission {
  /** It stays the same until the change has a known outcome. So a second press after a lost answer does not repeat the effect. */
  readonly idempotencyKey: string
  /** Fires when the form is closed. */
  readonly signal: AbortSignal
}

export interface ChangeProps extends Children {
  /** The title of the button. */
  readonly submit: string
  readonly isDangerous?: boolean
  /** Its error is shown in the form. */
  readonly run: (values: Values, submission: Submission) => Promise<unknown>
  readonly onCancel?: () => void
  /** Further buttons. */
  readonly others?: ComponentChildren
}

/** The request with the key has ended, and the member would give the same answer again. */
const outcomeCodes: ReadonlyArray<string | undefined> = ["failed", "aborted", "internal"]

export const ChangeForm = (
  { children, isDangerous = false, onCancel, others, run, submit }: ChangeProps
): JSX.Element => {
  const [state, setState] = useState<{ readonly isBusy?: boolean; readonly error?: Error }>({})
  const [idempotencyKey, setKey] = useState(newIdempotencyKey)
  const [closing] = useState(() => new AbortController())
  useEffect(() => () => closing.abort(), [])
  const onSubmit = async (event: Event): Promise<void> => {
    const values = valuesOf(event)
    if (state.isBusy) return
    setState({ isBusy: true })
    try {
      await run(values, { idempotencyKey, signal: closing.signal })
      setKey(newIdempotencyKey())
      setState({})
    } catch (error) {
      if (error instanceof RestError && outcomeCodes.includes(error.code)) setKey(newIdempotencyKey())
      setState({ error: error as Error })
    }
    refresh("change")
  }
  const refusal = state.error instanceof RestError && state.error.issues.length > 0 ? state.error : undefined
  return (
    <form class="stack" onSubmit={onSubmit}>
      <Refusal.Provider value={refusal}>{children}</Refusal.Provider>
      {refusal === undefined && <Failure error={state.error} />}
      <div class="actions end">
        {others}
        {onCancel && <button type="button" onClick={onCancel}>Cancel</button>}
        <button type="submit" class={isDangerous ? "primary danger" : "primary"} aria-disabled={state.isBusy === true}>
          {submit}
        </button>
      </div>
    </form>
  )
}
