/** A value as text, JSON or hex. */
import type { ComponentChildren, JSX } from "preact"
import { useMemo } from "preact/hooks"
import * as Limits from "../Limits.ts"
import * as Bytes from "../text/Bytes.ts"
import * as Data from "../text/Data.ts"
import * as Json from "../text/Json.ts"
import { type Children, Empty, Links, Name, Notice } from "./Parts.tsx"

const forms = { text: "Text", json: "JSON", hex: "Hex" } as const

export type Form = keyof typeof forms

export const formOf = (value: string): Form => !Bytes.isText(value) ? "hex" : Json.isStructured(value) ? "json" : "text"

/** It scrolls, so the keyboard must reach it. */
export const Code = ({ children, isWide = false }: Children & { readonly isWide?: boolean }): JSX.Element => (
  <pre class={isWide ? "code wide" : "code"} tabIndex={0}>{children}</pre>
)

export interface ValueProps {
  readonly value: string
  /** From the address. Default: the form that fits the value. */
  readonly form: string | undefined
  readonly hrefOf: (form: string) => string
  /** A better form than the three that any value has. */
  readonly fields?: JSX.Element
}

export const Value = ({ fields, form: wanted = "", hrefOf, value }: ValueProps): JSX.Element => {
  const fitting = useMemo(() => formOf(value), [value])
  const form = Object.hasOwn(forms, wanted) ? wanted as Form : fields ? "fields" : fitting
  const content = useMemo(() => form === "fields" ? undefined : contentOf(value, form), [value, form])
  const links = Object.entries({ ...fields && { fields: "Fields" }, ...forms }).map(([each, title]) => ({
    title,
    href: hrefOf(each),
    isCurrent: each === form
  }))
  return (
    <div class="stack tight">
      <Links kind="segments" label="Form of the value" links={links} />
      {content ?? fields}
    </div>
  )
}

const contentOf = (value: string, form: Form): JSX.Element => {
  if (value === "") return <Empty>The value is empty.</Empty>
  if (form === "text") return <Start text={value} show={Bytes.printableLines} />
  if (form === "json") {
    const fault = Json.faultOf(value)
    return fault === undefined ? <Start text={Json.indent(value)} /> : <Notice>The value is not JSON: {fault}</Notice>
  }
  const bytes = Bytes.toBytes(value.slice(0, Limits.hexBytesMax + 2))
  return (
    <>
      <Code isWide>{Bytes.dump(bytes.subarray(0, Limits.hexBytesMax))}</Code>
      {bytes.length > Limits.hexBytesMax && <Cut />}
    </>
  )
}

const Cut = (): JSX.Element => <small>This is only the start. dkvctl get prints a whole value.</small>

export const Start = (
  { show = String, text }: { readonly text: string; readonly show?: (start: string) => ComponentChildren }
): JSX.Element => (
  <>
    <Code>{show(text.slice(0, Limits.shownLength))}</Code>
    {text.length > Limits.shownLength && <Cut />}
  </>
)

/** Any JSON in a cell. A long one unfolds. */
export const Summary = (
  { json, show = Data.indented, title }: {
    readonly json: unknown
    readonly title?: string | undefined
    readonly show?: (json: unknown) => string
  }
): JSX.Element => {
  const line = title === json ? title ?? "" : Data.line(json)
  return (title === undefined || title === json) && line.length <= Limits.summaryLength ?
    <Name text={line} /> :
    (
      <details>
        <summary>
          <Name text={shortened(title ?? line)} />
        </summary>
        <Code>{title === json ? title : show(json)}</Code>
      </details>
    )
}

/** An error or a defect, by its message if it has one. Its stack unfolds below. */
export const ErrorSummary = (
  { json, stack }: { readonly json: unknown; readonly stack?: string | undefined }
): JSX.Element => {
  const { stack: own, ...fields } = Object(json)
  const hasOwn = typeof own === "string" && typeof fields.message === "string"
  const shown: string | undefined = stack ?? (hasOwn ? own : undefined)
  return (
    <div class="fault">
      <Summary json={hasOwn ? fields : json} title={Data.messageOf(json)} show={Data.ofError} />
      {shown !== undefined && (
        <details class="trace">
          <summary>
            <Name text={shortened(Data.placeOf(shown) ?? "Stack")} />
          </summary>
          <Stack text={shown} />
        </details>
      )}
    </div>
  )
}

export const Stack = ({ text }: { readonly text: string }): JSX.Element => (
  <Start text={text} show={Bytes.printableLines} />
)

const shortened = (text: string): string =>
  text.length <= Limits.summaryLength ? text : `${text.slice(0, Limits.summaryLength).toWellFormed()}…`
