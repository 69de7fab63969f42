/** What a change of members does to the majority, in sentences. */
import * as Format from "../../text/Format.ts"

export interface Voter {
  readonly name: string
  readonly answers: boolean
}

export interface Outlook {
  readonly sentences: string
  /** The cluster would lose its majority, or could lose no further voter. */
  readonly isRisky: boolean
}

export const of = (voters: number): number => Math.floor(voters / 2) + 1

/** How many more of the voters that answer may fail. Below 0, there is no majority. */
export const spare = (voters: ReadonlyArray<Voter>): number =>
  voters.filter(({ answers }) => answers).length - of(voters.length)

export const outlook = (before: ReadonlyArray<Voter>, after: ReadonlyArray<Voter>): Outlook => {
  if (after.length === 0) {
    return { sentences: "This is the last voter, so the cluster refuses to remove it.", isRisky: true }
  }
  const change = before.length === after.length
    ? `The cluster keeps its ${Format.count(after.length, "voter")}, and the majority stays ${of(after.length)}.`
    : `The cluster goes from ${before.length} to ${Format.count(after.length, "voter")}, and the majority ${
      of(before.length) === of(after.length) ? "stays" : `goes from ${of(before.length)} to`
    } ${of(after.length)}.`
  const missing = after.filter(({ answers }) => !answers).map(({ name }) => name)
  const left = spare(after)
  const risk = left < 0
    ? "That leaves no majority, so the cluster refuses the change."
    : left === 0
    ? "The loss of any further voter then stops the cluster."
    : `It can then lose ${Format.count(left, "more voter")}.`
  const absence = missing.length === 0
    ? []
    : [`${Format.list(missing)} ${missing.length === 1 ? "does" : "do"} not answer.`]
  return { sentences: [change, ...absence, risk].join(" "), isRisky: left <= 0 }
}
