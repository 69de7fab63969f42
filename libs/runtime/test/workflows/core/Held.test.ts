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
