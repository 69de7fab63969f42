import { transcript } from "./Transcript.ts"

transcript(
  "a stopped step may still return a result",
  `
  > step answer
      attempt 1 of answer
  > stop answer
      abort answer
  > answer returns
      store answer
  `
)

transcript(
  "a stopped step that throws has no further attempt, also in a replay",
  `
  > step pay with undo
      note pay (running)
      attempt 1 of pay
  > stop pay
      abort pay
  > pay throws
      report the loss of pay
      store pay (stopped)
  > commit, crash
      [Running]
  > step pay with undo
      deliver pay
  `
)

transcript(
  "a step that is stopped before it begins has no attempt",
  `
  > step answer, stop answer
      store answer (stopped)
  `
)

transcript(
  "an interrupt aborts only an interruptible step, and the body does not get its result",
  `
  > step answer interruptible, step mail
      attempt 1 of answer
      attempt 1 of mail
  > interrupt
      [Stopping]
      abort answer
  > answer returns
  > mail returns, commit
      store mail
      deliver mail
  > rest
      [Marking]
      markundoing
  `
)
