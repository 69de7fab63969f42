import { transcript } from "./Transcript.ts"

transcript(
  "in a race of two waits, only the earlier event is taken",
  `
  > send Stop now, send Message hello
      idle: Busy
  > take Message, take Stop
      store Stop (now)
  > commit
      deliver Stop
  > drop Message, take Message#2
      cut Message
      store Message#2 (hello)
  `
)

transcript(
  "a wait takes no event while the result of its rival is being stored",
  `
  > take Message, step answer
      attempt 1 of answer
  > answer returns
      store answer
  > send Message hello
  > commit
      deliver answer
  > drop Message, take Message#2
      cut Message
      store Message#2 (hello)
  `
)

transcript(
  "after an outage, an event that came after the timeout stays for the next wait",
  `
  > take Message 5000
      note Message (due at 5000)
      idle: Waiting
  > down until 9000, send Message late, replay
      [Running]
  > take Message 5000
      store Message (timed out)
  > commit
      deliver Message
  > take Message#2
      store Message#2 (late)
  `
)
