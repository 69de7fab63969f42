/** How a run ends. */
import { transcript } from "./Transcript.ts"

transcript(
  "an interrupt lets the step end that works, starts no other, and then undoes",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > interrupt
    [Stopping]
  > pay returns
    deliver pay
  > step ship
    [Marking]
    commit pay
    markundoing
  > marked
    [Undoing]
    finalize: Interrupt
  > step refund
    commit undo, refund (open)
    attempt 1 of refund
  > refund returns
    deliver refund
  > finalizers end
    commit refund
    end: Finished
  `
)

transcript(
  "a run that is interrupted in its last step succeeds",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > interrupt
    [Stopping]
  > pay returns
    deliver pay
  > body returns
    commit pay
    end: Finished
  `
)

transcript(
  "a run that has begun to undo cannot succeed in a later pass",
  `
  > wait Sent
    commit start, Sent (open)
    idle
  > interrupt
    [Stopping]
    [Marking]
    markundoing
  > marked
    [Undoing]
    finalize: Interrupt
  > step refund
    commit undo, refund (open)
    attempt 1 of refund
  > event Sent, crash
  > wait Sent
    [Undoing]
    finalize: Interrupt
  > step refund
    attempt 1 of refund
  `
)

transcript(
  "a failure waits for the step beside it, and gives it its result late",
  `
  > step pay, step ship
    commit start, pay (open), ship (open)
    attempt 1 of pay
    attempt 1 of ship
  > ship fails
    deliver ship
  > drop pay within, body fails
    [Stopping]
    bound pay
    commit ship
  > pay returns
    commit pay
    deliver pay late
  > nothing
    [Marking]
    markundoing
  > marked
    [Undoing]
    finalize: Failure
  `
)

transcript(
  "a compensation that no late result can reach pauses the run before its undoing",
  `
  > step pay, step ship
    commit start, pay (open), ship (open)
    attempt 1 of pay
    attempt 1 of ship
  > ship fails
    deliver ship
  > drop pay above, body fails
    [Stopping]
    bound pay
    commit ship
  > pay returns
    commit pay
    end: Paused
  `
)

transcript(
  "a step with an undo that may have taken effect gets further attempts after an interrupt",
  `
  > step pay with undo
    commit start, pay (open)
    attempt 1 of pay
  > pay throws
    commit pay (due at 100)
    warn of pay
    idle
  > interrupt
    [Stopping]
    attempt 2 of pay
  > pay throws
    commit pay (due at 200)
    warn of pay
    idle
  > at 200
    attempt 3 of pay
  > pay returns
    deliver pay
  > wait Sent
    [Marking]
    commit pay
    markundoing
  `
)
