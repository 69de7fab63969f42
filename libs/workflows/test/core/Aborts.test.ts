/** Steps that are told to end. */
import { transcript } from "./Transcript.ts"

transcript(
  "a stopped step may still return a result",
  `
  > step answer, wait Stop
    commit start, answer (open), Stop (open)
    attempt 1 of answer
  > event Stop
    deliver Stop
  > stop answer
    abort answer
    commit Stop
  > answer returns
    deliver answer
  `
)

transcript(
  "a stopped step that throws has no further attempt, also in a replay",
  `
  > step pay with undo, wait Stop
    commit start, pay (open), Stop (open)
    attempt 1 of pay
  > event Stop
    deliver Stop
  > stop pay
    abort pay
    commit Stop
  > pay throws
    report the loss of pay
    deliver pay
  > wait Sent
    commit pay (stopped), Sent (open)
    idle
  > crash
  > step pay with undo, wait Stop
    deliver Stop
  > stop pay
    deliver pay
  `
)

transcript(
  "a step that is stopped before it begins has no attempt",
  `
  > step answer, stop answer
    commit start, answer (open)
    deliver answer
  `
)

transcript(
  "an interrupt aborts only an interruptible step, and the body does not get its result",
  `
  > step answer interruptible, step mail
    commit start, answer (open), mail (open)
    attempt 1 of answer
    attempt 1 of mail
  > interrupt
    [Stopping]
    abort answer
  > answer returns
  > mail returns
    deliver mail
  > nothing
    [Marking]
    commit mail
    markundoing
  `
)
