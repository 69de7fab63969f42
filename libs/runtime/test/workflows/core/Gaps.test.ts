/** A run stops while a branch waits for a promise or a lock after its step. */
import { transcript } from "./Transcript.ts"

const paid = `
  > step pay, wait Cancel
  attempt 1 of pay
  > pay returns, commit
  store pay
  deliver pay`

for (const [wait, end] of [["promise", "ends"], ["lock", "ends"], ["promise", "overdue"]]) {
  transcript(
    `an interrupt waits at a ${wait}, up to "gap ${end}"`,
    `${paid}
    > await ${wait}, interrupt
    [Stopping]
    idle: ${wait}
    > gap ${end}
    [Marking]
    markundoing
    `
  )
}

transcript(
  "a success waits for no gap",
  `${paid}
  > await promise, drop Cancel, body returns
  [Stopping]
  [Undoing]
  cut Cancel
  finalize: Success
  `
)

/** `ship` has failed beside `pay` and `pack`. */
const held = `
  > step ship, step pay, step pack
  attempt 1 of ship
  attempt 1 of pay
  attempt 1 of pack
  > ship fails, commit
  store ship
  deliver ship
  > drop pay, drop pack, body fails, no rivals
  [Failing]
  judge
  [Draining]
  note ship (held)
  > pay returns, pack returns, commit
  store pay
  store pack
  end: Again
  > replay
  [Stopping]
  > step ship, step pay, step pack
  deliver pay`

transcript(
  "each result beside a held failure passes its gap before the next one",
  `${held}
  > await promise
  idle: promise
  > gap ends
  deliver pack
  `
)

transcript(
  "a failure waits for a lock only if no other branch may hold it",
  `${held}
  > await lock
  deliver pack
  > at 1
  idle: lock
  `
)

const undoing = `${paid}
  > interrupt
  [Stopping]
  [Marking]
  markundoing
  > marked, step release
  [Undoing]
  cut Cancel
  finalize: Interrupt
  attempt 1 of release
  > release returns, commit
  store release
  deliver release`

const replay = `
  > replay
  [Stopping]
  > step pay, wait Cancel
  deliver pay
  > await promise`

transcript(
  "the replay of an undoing waits for no gap if it has begun without a stored order",
  `${undoing}${replay}
  [Undoing]
  cut Cancel
  finalize: Interrupt
  `
)

transcript(
  "otherwise it does",
  `${undoing}
  > ordered
  note dkv/order
  idle: Busy${replay}
  idle: promise
  `
)
