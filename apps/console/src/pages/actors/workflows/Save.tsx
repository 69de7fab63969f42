/** Downloads a run: with its journal, for a test that replays it, or with its large values. */
import type { JSX } from "preact"
import * as Rest from "../../../api/Rest.ts"
import * as Limits from "../../../Limits.ts"
import * as Format from "../../../text/Format.ts"
import { Action } from "../../../ui/Action.tsx"
import type { Submission, Values } from "../../../ui/Form.tsx"
import { Code } from "../../../ui/Value.tsx"
import type { RunProps } from "./Repairs.tsx"

export const Save = ({ prefix, run: { id, key = id, name } }: RunProps): JSX.Element => {
  const file = `${fileNameOf(name, key)}.json`
  const save = async (_: Values, { signal }: Submission): Promise<void> => {
    const saved = await Rest.get("actors/saved-run", { prefix, name, id }, { signal })
    download(file, `${JSON.stringify(saved)}\n`)
  }
  return (
    <Action label="Save" title="Save this run to a file" run={save}>
      <p>
        <strong>The file has the data of your users:</strong> the payload, the results and the events.
      </p>
      <p>A test replays it on your code, and runs no step:</p>
      <Code>{`const app = await serveTest({ workflows })\nconsole.log(await app.replay("${file}"))`}</Code>
    </Action>
  )
}

/** The page reads its run again and again, so it leaves these out. */
export const LargeValues = ({ prefix, run: { id, key = id, largeBytes = 0, name } }: RunProps): JSX.Element => {
  const load = async (_: Values, { signal }: Submission): Promise<void> => {
    const query = { prefix, name, id, large: "true" }
    const run = await Rest.get("actors/workflow", query, { signal })
    download(`${fileNameOf(name, key)}-values.json`, `${JSON.stringify(run)}\n`)
  }
  return (
    <div class="notice accent heading">
      <p>This page leaves out the values above 1 MiB. They have {Format.size(largeBytes)}.</p>
      <Action label="Download" title="Download this run with its large values" run={load}>
        <p>The file has the payload, the results and the events of the run, as JSON.</p>
      </Action>
    </div>
  )
}

const fileNameOf = (name: string, key: string): string =>
  `${name}-${key}`.replace(/[^\w-]+/g, "_").slice(0, Limits.fileNameLengthMax)

/** A plain link to the route would lack the token of this tab. */
const download = (file: string, text: string): void => {
  const href = URL.createObjectURL(new Blob([text], { type: "application/json" }))
  Object.assign(document.createElement("a"), { href, download: file }).click()
  setTimeout(() => URL.revokeObjectURL(href), Limits.longRequestMillis)
}
