/** A replay must ask for the same, turn by turn. */
import { transcript } from "./Transcript.ts"

transcript(
  "a replay gives the results in their first order, whichever the body asks for first",
  `
  > step a, step b
    commit start, a (open), b (open)
    attempt 1 of a
    attempt 1 of b
  > b returns
    deliver b
  > nothing
    commit b
  > a returns
    deliver a
  > step c
    commit a, c (open)
    attempt 1 of c
  > replay
  > step b, step a
    deliver b
  > nothing
    deliver a
  > step c
    attempt 1 of c
  `
)

transcript(
  "an added step blocks the run before it begins",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > pay returns
    deliver pay
  > wait Sent
    commit pay, Sent (open)
    idle
  > replay
  > step check, step pay
    end: Blocked: its code asks for the step "check" at a point that this run has passed
  `
)

transcript(
  "a step before an open wait blocks the run too",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > pay returns
    deliver pay
  > wait Sent
    commit pay, Sent (open)
    idle
  > replay
  > step pay
    deliver pay
  > step check
    end: Blocked: its code does not take the recorded event "Sent", and asks for the step "check"
  `
)

transcript(
  "a step that replaces one in flight blocks the run",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > crash
  > step charge
    end: Blocked: its code does not take the recorded step "pay", and asks for the step "charge"
  `
)

transcript(
  "a renamed sleep does not begin again",
  `
  > sleep trial 500
    commit start, trial (open, due at 500)
    idle
  > replay
  > sleep free 500
    end: Blocked: its code does not take the recorded sleep "trial", and asks for the sleep "free"
  `
)

transcript(
  "a body that ends before its journal does is blocked",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > pay returns
    deliver pay
  > wait Sent
    commit pay, Sent (open)
    idle
  > replay
  > body returns
    end: Blocked: its code does not take the recorded step "pay"
  `
)

transcript(
  "another number of draws blocks the run",
  `
  > draw, step pay
    commit start, pay (open)
    attempt 1 of pay
  > replay
  > step pay
    end: Blocked: its code draws 0 random values at its start, and this run has drawn 1
  `
)

transcript(
  "a guard is false in a recorded turn, and true in a new one",
  `
  > wait Paid
    commit start, Paid (open)
    idle
  > replay
  > since early, wait Paid
    early is false
    commit early
    idle
  > event Paid
    deliver Paid
  > since late, step ship
    late is true
    commit Paid, late, ship (open)
    attempt 1 of ship
  `
)
