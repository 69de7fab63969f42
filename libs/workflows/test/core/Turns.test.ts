/** A body runs in turns, and one commit stores each. */
import { transcript } from "./Transcript.ts"

transcript(
  "a turn commits with its asks, and work begins after that",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > pay returns
    deliver pay
  > step ship, sleep nap 50
    commit pay, ship (open), nap (open, due at 50)
    attempt 1 of ship
  `
)

transcript(
  "a result with writes of its own commits first, and works again at a conflict",
  `
  > call pay
    commit start, pay (open)
    attempt 1 of pay
  > pay writes
    store pay
  > pay conflict
    attempt 1 of pay
  > pay writes
    store pay
  > pay committed
    deliver pay
  > body returns
    commit pay
    end: Finished
  `
)

transcript(
  "a step that the body drops in the turn of its ask never begins",
  `
  > step pay, drop pay, step mail
    commit start, mail (open)
    attempt 1 of mail
  `
)

transcript(
  "a body that has not ended and awaits nothing is paused, and its result is kept",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > pay returns
    deliver pay
  > nothing
    commit pay
    end: Paused
  > replay
  > step pay
    deliver pay
  > step ship
    commit pay, ship (open)
    attempt 1 of ship
  `
)

transcript(
  "a breach drops the asks of its turn",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > pay returns
    deliver pay
  > step ship, fetch
    commit pay
    end: Paused
  > replay
  > step pay
    deliver pay
  > step ship
    commit pay, ship (open)
    attempt 1 of ship
  `
)

transcript(
  "a body that is woken outside of its turns is paused when its steps have ended",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > woken
    [Draining]
  > pay returns
    commit pay
    end: Paused
  `
)

transcript(
  "a run that moves lets its step end, and starts no other",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > handover
  > pay returns
    deliver pay
  > step ship
    commit pay, ship (open)
    end: Again
  `
)
