/** The alert rules and the dashboard, parsed. */
import * as Yaml from "yaml"
import { read } from "./Files.ts"

export interface Rule {
  readonly alert: string
  readonly expr: string
  readonly annotations: { readonly runbook_url: string }
}

export const rules: ReadonlyArray<Rule> = Yaml.parse(read("prometheus/alerts.yml")).groups
  .flatMap((group: { readonly rules: ReadonlyArray<Rule> }) => group.rules)

const dashboard: {
  readonly panels: ReadonlyArray<{ readonly targets?: ReadonlyArray<Query> }>
  readonly templating: { readonly list: ReadonlyArray<{ readonly query: string }> }
} = JSON.parse(read("grafana/dashboard.json"))

export interface Query {
  readonly expr: string
  readonly legendFormat?: string
}

export const queries: ReadonlyArray<Query> = dashboard.panels.flatMap(({ targets = [] }) => targets)

/** All text in the rules and the dashboard that names series. */
export const expressions: ReadonlyArray<string> = [
  ...[...rules, ...queries].map(({ expr }) => expr),
  ...dashboard.templating.list.map(({ query }) => query)
]

/** The names of series in these expressions. `up` is left out, because Prometheus makes it. */
export const seriesOf = (texts: ReadonlyArray<string>): ReadonlyArray<string> => {
  const words = texts.join(" ")
    .replaceAll(/\{[^}]*\}|\[[^\]]*\]|\b(?:by|without) \([^)]*\)|, job\)/g, " ")
    .match(/\b[a-z]\w*\b(?! *\()/g)!
  return [...new Set(words)].filter((word) => !["up", "and", "or", "unless", "offset", "prometheus"].includes(word))
}
