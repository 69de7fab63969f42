/** The refusal of a name or a key that is too long. */
import * as Limits from "./Limits.ts"

/** @param title such as "the name of the step" */
export const tooLong = (title: string, name: string): string =>
  `${title} ${
    JSON.stringify(`${name.slice(0, 40)}…`)
  } has ${name.length} characters, and the limit is ${Limits.nameLengthMax}: use an id or a hash in its place`
