/** A body catches a failure that was held, and asks for a further step. */
import { transcript } from "./Transcript.ts"

const stopped = `
  > step pay
  attempt 1 of pay
  > step ship
  attempt 1 of ship
  > ship fails, commit
  store ship
  deliver ship
  > drop pay, async fails
  [Draining]
  note ship (held)
  > pay fails, commit
  store pay (held)
  end: Again`

const caught = `
  > crash
  [Stopping]
  > step pay, step ship
  deliver ship
  > at 1
  deliver pay`

transcript(
  "that step cannot have begun before a crash",
  `${stopped}${caught}
  > step mail
  [Marking]
  markundoing
  `
)

transcript(
  "its record does not keep the next replay from that failure",
  `${stopped}${caught}
  > step unlock uninterruptible
  attempt 1 of unlock
  > unlock returns, commit
  store unlock
  deliver unlock${caught}
  `
)

transcript(
  "a step behind a result that has followed the failure cannot have begun before a crash (programs, seed 92120)",
  `
  > step pay
  attempt 1 of pay
  > step ship
  attempt 1 of ship
  > ship fails, commit
  store ship
  deliver ship
  > drop pay, async fails
  [Draining]
  note ship (held)
  > pay returns, commit
  store pay
  end: Again
  > crash
  [Stopping]
  > step pay, step ship
  deliver ship
  > rest
  deliver pay
  idle: Busy
  > step mail
  [Marking]
  markundoing
  `
)

transcript(
  "a body may die again at the cause of its failure, before it has come to a later sleep (programs, seed 97046)",
  `
  > step ship, step pay, sleep nap 5000
  attempt 1 of ship
  attempt 1 of pay
  note nap (due at 5000)
  > ship returns, pay returns, at 5000, commit
  store ship
  store pay
  store nap
  deliver ship
  > drop pay, drop nap, body dies
  [Failing]
  judge
  > no rivals
  [Draining]
  note ship (held)
  end: Again
  > replay
  [Stopping]
  > step ship, step pay
  deliver pay
  > rest
  deliver ship
  idle: Busy
  > body dies
  [Marking]
  markundoing
  `
)
