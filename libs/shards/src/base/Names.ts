/** The refusals of names and keys. */
import { PayloadError } from "./errors/PayloadError.ts"
import * as Limits from "./Limits.ts"

/** @param title such as "the name of the step" */
export const tooLong = (title: string, name: string): string =>
  `${title} ${
    JSON.stringify(`${name.slice(0, 40)}…`)
  } has ${name.length} characters, and the limit is ${Limits.nameLengthMax}: use an id or a hash in its place`

/** The id of a run is a hash of its key in UTF-8, where all halves of surrogate pairs are the same character. */
export const illFormedKey = (workflow: string, key: string): PayloadError => {
  const message = `the key ${JSON.stringify(key.slice(0, 200))} of the workflow ${workflow} has half a character, ` +
    "so it would share its run with other keys: cut a string by whole characters, as in [...text].slice(0, 20).join(\"\")"
  return new PayloadError({ message, issues: [{ path: [], message }] })
}
