/** A repeated event goes to one wait. */
import { transcript } from "./Transcript.ts"

transcript(
  "in a race of two waits, only the earlier event is taken",
  `
  > send Stop now, send Message hello, take Message, take Stop
    commit start, Message (open), Stop (open)
    deliver Stop
  > drop Message, take Message#2
    commit Stop (now), Message#2 (open), Message (dropped)
    deliver Message#2
  > body returns
    commit Message#2 (hello)
    end: Finished
  `
)

transcript(
  "a wait takes no event during the turn of its rival",
  `
  > take Message, step answer
    commit start, Message (open), answer (open)
    attempt 1 of answer
  > answer returns
    deliver answer
  > send Message hello, drop Message, take Message#2
    commit answer, Message#2 (open), Message (dropped)
    deliver Message#2
  > body returns
    commit Message#2 (hello)
    end: Finished
  `
)

transcript(
  "after an outage, an event that came after the timeout stays for the next wait",
  `
  > take Message 5000
    commit start, Message (open, due at 5000)
    idle
  > down until 9000, send Message late, replay
  > take Message 5000
    deliver Message
  > take Message#2
    commit Message (timed out), Message#2 (open)
    deliver Message#2
  > body returns
    commit Message#2 (late)
    end: Finished
  `
)

transcript(
  "a turn that pauses its run leaves its event unread",
  `
  > take Message
    commit start, Message (open)
    idle
  > send Message hello
    deliver Message
  > fetch
    end: Paused
  > replay
  > take Message
    deliver Message
  > body returns
    commit Message (hello)
    end: Finished
  `
)
