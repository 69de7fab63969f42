/** The lines in which two values differ. */
import { diffArrays } from "diff"
import type { JSX } from "preact"
import { useMemo } from "preact/hooks"
import * as Objects from "../../kubernetes/Objects.ts"
import * as Limits from "../../Limits.ts"
import * as Bytes from "../../text/Bytes.ts"
import * as Format from "../../text/Format.ts"
import * as Json from "../../text/Json.ts"
import { Code, formOf } from "../../ui/Value.tsx"
import { Decoded } from "./Kubernetes.tsx"

interface Props {
  /** If it is not known, the value is shown without marks. */
  readonly before: string | undefined
  readonly after: string
}

export const Difference = ({ after, before }: Props): JSX.Element => {
  const values = [before ?? "", after]
  const hasObject = useMemo(() => values.some(Objects.isObject), values)
  if (before === after) return <p class="muted">The value is the same.</p>
  if (Objects.encrypted("", after) !== undefined) return <p class="muted">Kubernetes has encrypted this value.</p>
  return !hasObject ? <Lines before={before} after={after} /> : (
    <Decoded values={values}>
      {([old, now]) =>
        old === now
          ? <p class="muted">Only fields that are not shown differ.</p>
          : <Lines before={before && old} after={now!} />}
    </Decoded>
  )
}

const Lines = ({ after, before }: Props): JSX.Element =>
  useMemo(() => {
    const values = [before ?? "", after]
    if (values.some((value) => value.length > (Bytes.isText(value) ? Limits.shownLength : Limits.hexBytesMax))) {
      return <p class="muted">The values are too large to compare.</p>
    }
    const [old = [], now = []] = linesOf(values)
    return <Code>{before === undefined ? marked(" ", now) : partsOf(old, now)}</Code>
  }, [before, after])

/** JSON is compared with indents, unless they would hide the difference. */
const linesOf = (values: ReadonlyArray<string>): ReadonlyArray<Array<string>> => {
  const forms = values.filter((value) => value !== "").map(formOf)
  const indented = forms.every((form) => form === "json") ? values.map(Json.indent) : values
  const texts = forms.includes("hex") ? values.map(Bytes.toHex) : indented[0] === indented[1] ? values : indented
  return texts.map((text) => text === "" ? [] : text.split("\n"))
}

const marked = (mark: string, lines: ReadonlyArray<string>): string => lines.map((line) => `${mark} ${line}\n`).join("")

const partsOf = (old: Array<string>, now: Array<string>): ReadonlyArray<JSX.Element> => {
  const parts = diffArrays(old, now, { timeout: Limits.diffMillis }) ??
    [{ removed: true, added: false, value: old }, { removed: false, added: true, value: now }]
  return parts.map(({ added, removed, value: lines }, at) => {
    if (added) return <ins key={at}>{marked("+", lines)}</ins>
    if (removed) return <del key={at}>{marked("-", lines)}</del>
    const head = at === 0 ? 0 : Limits.diffContextLines
    const tail = at === parts.length - 1 ? 0 : Limits.diffContextLines
    const folded = lines.length - head - tail
    return folded <= 1 ? <span key={at}>{marked(" ", lines)}</span> : (
      <span key={at}>
        {marked(" ", lines.slice(0, head))}
        <span class="muted">{marked("⋯", [Format.count(folded, "unchanged line")])}</span>
        {marked(" ", lines.slice(lines.length - tail))}
      </span>
    )
  })
}
