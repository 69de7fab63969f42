import { transcript } from "./Transcript.ts"

transcript(
  "a step is tried again after a pause, and its last failure pauses the run",
  `
  > step pay 2 times
      attempt 1 of pay
  > pay throws
      note pay (due at 100)
      warn of pay
      idle: Waiting
  > at 100
      attempt 2 of pay
  > pay throws
      note pay
      end: Paused
  `
)

transcript(
  "a step with an undo is stored before it begins",
  `
  > step pay with undo
      note pay (running)
      attempt 1 of pay
  > pay returns
      store pay
  `
)

transcript(
  "an attempt that ends with its process counts",
  `
  > step parse 2 times
      attempt 1 of parse
  > parse is slow
      note parse (running)
  > crash
      [Running]
  > step parse 2 times
      note parse (1 lost, due at 0)
      warn of parse
      idle: Waiting
  > at 0
      note parse (running, 1 lost, due at 0)
      attempt 2 of parse
  > crash
      [Running]
  > step parse 2 times
      note parse
      end: Paused
  `
)

transcript(
  "after a crash, only the first steps beyond the journal are noted before they begin",
  `
  > crash
      [Running]
  > step pay
      note pay (running)
      attempt 1 of pay
  > pay returns, commit
      store pay
      deliver pay
  > step ship
      attempt 1 of ship
  `
)

transcript(
  "the loser of a race is cut off, unless it has an undo",
  `
  > step a, step b, step c with undo
      attempt 1 of a
      attempt 1 of b
      note c (running)
      attempt 1 of c
  > a returns, commit
      store a
      deliver a
  > drop b, drop c
      cut b
  > c returns, commit
      store c (late)
      idle: Busy
  `
)

transcript(
  "a crash does not start a call that loses its race before the body is at rest",
  `
  > crash
      [Running]
  > call book, drop book, step mail
      report the loss of book
      note mail (running)
      attempt 1 of mail
  `
)

const undoing = `
  > body fails
      [Stopping]
      [Marking]
      markundoing
  > marked
      [Undoing]
      finalize: Failure
      idle: Busy`

transcript(
  "a call of which a compensation dies is tried again, and pauses the run after its last attempt",
  `${undoing}
  > call refund 2 times
      attempt 1 of refund
  > refund fails, commit
      store refund
      deliver refund
  > compensation dies
      [Draining]
      note refund (due at 100)
      warn of refund
      end: Again
  > at 100, replay
      [Stopping]
  > body fails
      [Undoing]
      finalize: Failure
  > call refund 2 times
      attempt 2 of refund
  > refund fails, commit
      store refund
      deliver refund
  > compensation dies
      [Draining]
      note refund
      end: Paused
  `
)
