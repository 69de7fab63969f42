import { transcript } from "./Transcript.ts"

transcript(
  "an interrupt lets the step end that works, starts no other, and then undoes",
  `
  > step pay
      attempt 1 of pay
  > interrupt
      [Stopping]
  > pay returns, commit
      store pay
      deliver pay
  > step ship
      [Marking]
      markundoing
  > marked
      [Undoing]
      cut ship
      finalize: Interrupt
      idle: Busy
  > step refund
      attempt 1 of refund
  > refund returns, commit
      store refund
      deliver refund
  > finalizers end
      [Draining]
      end: Finished
  `
)

transcript(
  "a run that is interrupted in its last step succeeds",
  `
  > step pay
      attempt 1 of pay
  > interrupt
      [Stopping]
  > pay returns, commit
      store pay
      deliver pay
  > body returns
      [Undoing]
      finalize: Success
  > finalizers end
      [Draining]
      end: Finished
  `
)

transcript(
  "a run that has begun to undo cannot succeed in a later pass",
  `
  > step pay
      attempt 1 of pay
  > pay returns, commit
      store pay
      deliver pay
  > wait Sent
      idle: Waiting
  > interrupt
      [Stopping]
      [Marking]
      markundoing
  > marked
      [Undoing]
      cut Sent
      finalize: Interrupt
      idle: Busy
  > crash
      [Stopping]
  > step pay
      deliver pay
  > body returns
      [Undoing]
      finalize: Interrupt
  `
)

transcript(
  "a sleep that has ended just after a failure is judged too, so that it cannot win a replay",
  `
  > step pay, step ship, sleep nap 50
      attempt 1 of pay
      attempt 1 of ship
  > ship fails, at 50, commit
      store ship
      store nap
      deliver ship
  > drop pay, drop nap, body fails
      [Failing]
      judge
  > nap is a rival
      [Draining]
      note ship (held)
      note nap (late)
  `
)

transcript(
  "a failure waits for the step beside it, whose result may lead to a compensation",
  `
  > step pay, step ship
      attempt 1 of pay
      attempt 1 of ship
  > ship fails, commit
      store ship
      deliver ship
  > drop pay, body fails
      [Failing]
      judge
  > no rivals
      [Draining]
      note ship (held)
  > pay returns, commit
      store pay
      end: Again
  > replay
      [Stopping]
  > step pay, step ship
      deliver pay
  > rest
      deliver ship
      idle: Busy
  > body fails
      [Marking]
      markundoing
  > marked
      [Undoing]
      finalize: Held
      idle: Busy
  `
)

transcript(
  "a step with an undo that may have taken effect gets further attempts after an interrupt",
  `
  > step pay with undo
      note pay (running)
      attempt 1 of pay
  > pay throws
      note pay (due at 100)
      warn of pay
      idle: Waiting
  > interrupt
      [Stopping]
      attempt 2 of pay
  > pay throws
      note pay (due at 200)
      warn of pay
      idle: Waiting
  > at 200
      attempt 3 of pay
  > pay returns, commit
      store pay
      deliver pay
  > wait Sent
      [Marking]
      markundoing
  `
)

transcript(
  "an interrupt ends a body that is busy with something else",
  `
  > interrupt
      [Stopping]
      idle: Busy
  > overdue
      [Marking]
      markundoing
  > marked
      [Undoing]
      finalize: Interrupt
      idle: Busy
  > finalizers end
      [Draining]
      end: Finished
  `
)

transcript(
  "a result that nothing waits for any more does not hold up the end",
  `
  > wait Paid, step ship
      attempt 1 of ship
  > ship returns, commit
      store ship
      deliver ship
  > event Paid, drop Paid, body returns
      store Paid
      [Stopping]
  > commit
      [Undoing]
      finalize: Success
  `
)

transcript(
  "a body that fails at once makes no call after a crash, because nothing could undo it",
  `
  > crash
      [Running]
  > call book, drop book, body fails
      [Stopping]
      report the loss of book
      [Marking]
      markundoing
  `
)
