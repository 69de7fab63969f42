/** The attempts of a step. */
import { transcript } from "./Transcript.ts"

transcript(
  "a step is tried again after a pause, and its last failure pauses the run",
  `
  > step pay 2 times
    commit start, pay (open)
    attempt 1 of pay
  > pay throws
    commit pay (due at 100)
    warn of pay
    idle
  > at 100
    attempt 2 of pay
  > pay throws
    commit pay
    end: Paused
  `
)

transcript(
  "an attempt that ends with its process counts",
  `
  > step parse 2 times
    commit start, parse (open)
    attempt 1 of parse
  > parse is slow
    commit parse (running)
  > crash
  > step parse 2 times
    commit parse (1 lost, due at 0)
    warn of parse
    commit parse (running, 1 lost, due at 0)
    attempt 2 of parse
  > crash
  > step parse 2 times
    commit parse
    end: Paused
  `
)

transcript(
  "after a crash, only the open steps are noted as running before they begin",
  `
  > step pay
    commit start, pay (open)
    attempt 1 of pay
  > crash
  > step pay
    commit pay (running)
    attempt 1 of pay
  > pay returns
    deliver pay
  > step ship
    commit pay, ship (open)
    attempt 1 of ship
  `
)

transcript(
  "the loser of a race is cut off, unless it has an undo",
  `
  > step a, step b, step c with undo
    commit start, a (open), b (open), c (open)
    attempt 1 of a
    attempt 1 of b
    attempt 1 of c
  > a returns
    deliver a
  > drop b, drop c, wait Sent
    cut b
    bound c
    commit a, Sent (open), b (dropped)
  > c returns
    commit c
    idle
  `
)

transcript(
  "a last attempt that ends with its process releases its place before its result",
  `
  > step pay limited
    commit start, pay (open)
    commit pay (open)
    admit pay
  > admit pay
    attempt 1 of pay
  > pay is slow
    commit pay (running)
  > crash
  > step pay limited
    release pay
  `
)
