/** Sleeps, and waits for events. */
import { transcript } from "./Transcript.ts"

transcript(
  "a sleep counts from its first turn, also in a replay",
  `
  > sleep nap 5000
    commit start, nap (open, due at 5000)
    idle
  > down until 3000, replay
  > sleep nap 5000
    idle
  > at 5000
    deliver nap
  `
)

transcript(
  "an event ends its wait, also one that came before",
  `
  > event Paid, wait Paid
    commit start, Paid (open)
    deliver Paid
  > wait Sent 5000
    commit Paid, Sent (open, due at 5000)
    idle
  > at 5000
    deliver Sent
  > body returns
    commit Sent (timed out)
    end: Finished
  `
)

transcript(
  "after an outage, waits end in the order of their times",
  `
  > wait Paid, sleep limit 5000
    commit start, Paid (open), limit (open, due at 5000)
    idle
  > down until 9000, event Paid sent 7000, replay
  > wait Paid, sleep limit 5000
    deliver limit
  `
)

transcript(
  "an event that was stored before a deadline wins against it",
  `
  > sleep limit 5000, wait Paid
    commit start, limit (open, due at 5000), Paid (open)
    idle
  > down until 9000, event Paid sent 4000, replay
  > sleep limit 5000, wait Paid
    deliver Paid
  `
)

transcript(
  "the clock of a sender does not count while the wait has time left",
  `
  > wait Paid 5000
    commit start, Paid (open, due at 5000)
    idle
  > event Paid sent 86400000
    deliver Paid
  `
)

transcript(
  "a wait goes on after its deadline if new code has removed its timeout",
  `
  > wait Paid 5000
    commit start, Paid (open, due at 5000)
    idle
  > down until 6000, replay
  > wait Paid
    idle
  `
)
