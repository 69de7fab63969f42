/** The labels of a run, and the limit that it waits for. Each is a link to the runs that have it too. */
import type { JSX } from "preact"
import * as Address from "../../../api/Address.ts"
import { Name } from "../../../ui/Parts.tsx"

/** An address has its labels as `label`, `label2` and so on. Each is `NAME=VALUE`. */
export const labelsIn = (params: Address.Params): ReadonlyArray<string> => [
  ...new Set(Object.entries(params).flatMap(([name, text]) => /^label\d*$/.test(name) ? text ?? [] : []))
]

export const paramsOf = (labels: ReadonlyArray<string>): Address.Params =>
  Object.fromEntries(labels.map((text, at) => [at === 0 ? "label" : `label${at + 1}`, text]))

interface Props {
  /** The filter that the link narrows. */
  readonly within: Address.Params
}

export const Labels = (
  { labels, within }: Props & { readonly labels: Readonly<Record<string, string>> }
): JSX.Element => (
  <div class="labels">
    {Object.entries(labels).map((pair) => pair.join("=")).map((text) => (
      <a key={text} href={Address.href("workflows", { ...within, ...paramsOf([...labelsIn(within), text]) })}>
        <Name text={text} />
      </a>
    ))}
  </div>
)

export const LimitLink = ({ limit, within }: Props & { readonly limit: string }): JSX.Element => (
  <a
    class="limit"
    href={Address.href("workflows", { ...within, waitsFor: limit })}
    title="List the runs that wait for this limit"
  >
    <Name text={limit} />
  </a>
)
