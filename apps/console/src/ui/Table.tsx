/** A table. On a phone, each row becomes a block with the titles beside its cells. */
import type { ComponentChildren, JSX } from "preact"
import { Empty } from "./Parts.tsx"

export type Columns<Row> = Readonly<Record<string, (row: Row) => ComponentChildren>>

interface Props<Row> {
  readonly rows: ReadonlyArray<Row>
  readonly keyOf: (row: Row) => string
  /** By title. The column `Actions` shows no title. */
  readonly columns: Columns<Row>
  /** What to say if there are no rows. */
  readonly empty: ComponentChildren
}

export const Table = <Row,>({ columns, empty, keyOf, rows }: Props<Row>): JSX.Element =>
  rows.length === 0 ? <Empty>{empty}</Empty> : (
    <table class="rows">
      <thead>
        <tr>
          {Object.keys(columns).map((title) => (
            <th key={title} scope="col">
              <span class={title === "Actions" ? "unseen" : undefined}>{title}</span>
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            {Object.entries(columns).map(([title, cell]) => (
              <td key={title} data-title={title}>
                <div class={title === "Actions" ? "actions" : undefined}>{cell(row)}</div>
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
