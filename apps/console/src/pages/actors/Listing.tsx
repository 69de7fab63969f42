/** A live table of `/v1/actors`, in pages. */
import type { JSX } from "preact"
import { useEffect } from "preact/hooks"
import * as Address from "../../api/Address.ts"
import { useRest } from "../../api/Live.ts"
import type { Query } from "../../api/Rest.ts"
import type { Catalog } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"
import { Current } from "../../ui/Current.tsx"
import { Card, Name, Pager } from "../../ui/Parts.tsx"
import { type Columns, Table } from "../../ui/Table.tsx"

export interface ViewProps {
  readonly prefix: string
  readonly params: Address.Params
  readonly catalog?: Catalog | undefined
}

interface Props<Item> extends ViewProps {
  readonly list: string
  readonly filter: Query
  readonly keyOf: (item: Item) => string
  readonly columns: Columns<Item>
  readonly empty: string
  /** The parameter of the address with its position. A view with several lists needs one for each. */
  readonly position?: string
  /** With it, the list is a card of its own, which is left out while it is empty. */
  readonly title?: string | undefined
  /** Gets the rows of each reading. */
  readonly onItems?: (items: ReadonlyArray<Item>) => void
}

export const Listing = <Item,>(
  { empty, filter, list, onItems, params, position = "after", prefix, title, ...table }: Props<Item>
): JSX.Element | null => {
  const after = params[position]
  const live = useRest<{ readonly items: ReadonlyArray<Item>; readonly next?: string }>(
    `actors/${list}`,
    { prefix, ...filter, after, limit: Limits.rowsMax },
    Limits.slowPollMillis
  )
  useEffect(() => live.reading && onItems?.(live.reading.data.items), [live.reading])
  const href = (after: string | undefined): string => Address.here({ prefix, [position]: after })
  const content = (
    <Current live={live}>
      {({ items, next }) => (
        <>
          <Table
            {...table}
            rows={items}
            empty={(next ?? after) === undefined ? empty : "There are none on this page."}
          />
          <Pager first={after && href(undefined)} next={next && href(next)} />
        </>
      )}
    </Current>
  )
  if (title === undefined) return content
  const { items = [], next } = live.reading?.data ?? {}
  return items.length === 0 && (next ?? after ?? live.error) === undefined ? null : <Card title={title}>{content}</Card>
}

type Actor = Readonly<Record<"prefix" | "type" | "id", string>>

export const hrefOfActor = ({ id, prefix, type }: Actor): string =>
  Address.href("actors", { prefix, view: "states", type, id })

export const ActorLink = ({ id, prefix, type }: Actor): JSX.Element => (
  <a class="subject" href={hrefOfActor({ prefix, type, id })}>
    <Name text={type} /> · <Name text={id} />
  </a>
)
