/** A live table of `/v1/actors`, in pages. */
import type { ComponentChildren, JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { useRest } from "../../api/Live.ts"
import * as Limits from "../../Limits.ts"
import { Current } from "../../ui/Current.tsx"
import { Name, Pager } from "../../ui/Parts.tsx"
import { Table } from "../../ui/Table.tsx"

export interface ViewProps {
  readonly prefix: string
  readonly params: Address.Params
}

interface Props<Item> extends ViewProps {
  readonly list: string
  readonly filter: Address.Params
  readonly keyOf: (item: Item) => string
  readonly columns: Readonly<Record<string, (item: Item) => ComponentChildren>>
  readonly empty: string
  /** The parameter of the address with its position. A view with several lists needs one for each. */
  readonly position?: string
}

export const Listing = <Item,>(
  { empty, filter, list, params, position = "after", prefix, ...table }: Props<Item>
): JSX.Element => {
  const after = params[position]
  const live = useRest<{ readonly items: ReadonlyArray<Item>; readonly next?: string }>(
    `actors/${list}`,
    { prefix, ...filter, after, limit: Limits.rowsMax },
    Limits.slowPollMillis
  )
  const href = (after: string | undefined): string => Address.href("actors", { ...params, prefix, [position]: after })
  return (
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
}

export const ActorLink = ({ id, prefix, type }: Record<"prefix" | "type" | "id", string>): JSX.Element => (
  <a href={Address.href("actors", { prefix, view: "states", type, id })}>
    <Name text={type} /> · <Name text={id} />
  </a>
)
