/** Shows live data, and says so when it is not current. */
import type { ComponentChildren, JSX } from "preact"
import type { Live } from "../api/Live.ts"
import * as Format from "../text/Format.ts"
import { Empty, Failure, Notice, sentence } from "./Parts.tsx"

export const Current = <A,>(
  { children, live: { error, isOld, reading } }: {
    readonly live: Live<A>
    readonly children: (data: A) => ComponentChildren
  }
): JSX.Element => {
  if (reading === undefined) return error === undefined ? <Empty>Loading…</Empty> : <Failure error={error} />
  return (
    <>
      {isOld && (
        <Notice tone="warning">
          <strong>Old data, from {Format.clock(reading.millis)}.</strong>{" "}
          {sentence(error?.message ?? "waiting for the member")}
        </Notice>
      )}
      <div class={isOld ? "stack old" : "stack"}>{children(reading.data)}</div>
    </>
  )
}
