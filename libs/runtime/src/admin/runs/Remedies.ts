/** What an operator can do for a run that does not go on. */
import * as Format from "@dkv/workflows/journal/Format"
import type { Journal } from "@dkv/workflows/journal/Journal"
import * as OpenSteps from "@dkv/workflows/journal/OpenSteps"

/** Whether a resume is accepted. */
export const isResumable = (journal: Journal): boolean => {
  const status = Format.statusOf(journal.result, journal.head)
  if (status === "running") return hasBackoff(journal)
  return status === "failed" ? whyNoResume(journal) === undefined : status !== "completed"
}

export const hasBackoff = (journal: Journal): boolean =>
  journal.inOrder.some((entry) => Format.isInBackoff(entry) && OpenSteps.has(journal, entry))

/** A run that has died of a bug can go on behind its recorded steps. */
export const whyNoResume = ({ events, hasUndone, inOrder, isInterrupted, result }: Journal): string | undefined => {
  const hasDied = result?._tag === "Complete" && result.exit._tag === "Failure" &&
    result.exit.cause.some(({ _tag }) => _tag === "Die")
  if (!hasDied || isInterrupted || events.has(Format.control.kill)) return "has finished already"
  if (hasUndone) return "has finished already, and has undone its steps: restart it from the beginning"
  const cut = inOrder.find(({ child, exit, isHeld, isLate, position }) =>
    child !== undefined && ((isHeld ?? isLate) === true || position === undefined) && exit?._tag === "Failure" &&
    exit.cause.some(({ _tag }) => _tag === "Interrupt")
  )
  return cut &&
    `has finished already, and has interrupted its child ${
      cut.child!.workflowName
    }: restart that, and then this run from "${cut.name}"`
}

/** The next thing to do, and what it leads to. It names no command, because the console shows it too. */
export const of = (journal: Journal): string | undefined => {
  switch (Format.statusOf(journal.result, journal.head)) {
    case "paused":
      return ofPause(journal)
    case "blocked":
      return "Deploy code that can replay the run. If a step was removed on purpose, skip it. " +
        "To drop a wrong event, restart from its wait."
    case "failed":
      return isResumable(journal) ? ofBug : undefined
    default:
      return undefined
  }
}

const ofBug = "Deploy a fix for this error, and then resume the run. Its finished steps do not run again."

const ofPause = ({ head, inOrder, isInterrupted }: Journal): string => {
  const { reason = "", unreached } = head!
  if (unreached?.[0]?.startsWith(Format.excuses.unstored) === true) {
    return "Deploy a fix, and then resume the run. The step runs again with its key, unless it is unchanged and no code uses its result."
  }
  if (unreached?.[0]?.startsWith(Format.excuses.doubt) === true) {
    return "Check its steps. To complete the run as it is, resume it. To undo its steps, interrupt it."
  }
  if (unreached !== undefined) {
    return "Check that work, and undo it by hand if it has taken effect. Then resume the run: it goes on without that undo."
  }
  if (isInterrupted && reason.includes("onInterrupt")) {
    return "Interrupt the run again, and choose whether its catch and finally blocks run. " +
      "The option onInterrupt of its workflow chooses for later runs."
  }
  const failed = inOrder.find(({ exit, kind, name }) =>
    exit === undefined && reason.includes(`the ${kind} "${name}" has failed in attempt`)
  )
  return failed === undefined
    ? ofBug
    : `Remove the cause of this error, and then resume the run: the ${failed.kind} "${failed.name}" gets new attempts.`
}
