/** The text that `checkDeploy` prints. A wrong deploy stops many runs for one reason, so each reason is printed once. */
import * as Printable from "@dkv/base/Printable"
import { Limits } from "@dkv/runtime/internal"
import type { Problem } from "@dkv/runtime/internal/light"

/** `title` names what was read. */
export const of = (problems: ReadonlyArray<Problem>, title: string): string => {
  const groups = Map.groupBy(problems, headingOf)
  const lines = [...groups].flatMap(([heading, group]) => [heading, ...group.map((one) => `  ${itemOf(one)}`), ""])
  // The keys of runs come from the users of the application.
  return [...lines, summaryOf(problems.length, title)].map((line) => Printable.escape(line)).join("\n")
}

const headingOf = ({ line, reason }: Problem): string => line === undefined ? reason : `${line}: ${reason}`

const workflowPrefix = "Workflow/"

/** The name and the key are those that `dkvctl` takes. */
const itemOf = ({ id, key, message, type }: Problem): string => {
  if (type.startsWith(workflowPrefix)) return `run ${type.slice(workflowPrefix.length)} ${key ?? id}`
  return message === undefined ? `state of ${type} ${id}` : `message ${message} to ${type} ${id}`
}

const summaryOf = (count: number, title: string): string => {
  if (count === 0) return `No problems: this code can continue all runs, states and messages of ${title}.`
  const found = count === 1 ? "1 problem" : `${count >= Limits.problemsMax ? "At least " : ""}${count} problems`
  return `${found} in ${title}. What is listed above would stop after a deploy of this code.`
}
