/** Saves a backup of the store as a file. A plain link could not send the login of this tab. */
import type { JSX } from "preact"
import * as Rest from "../../api/Rest.ts"
import { Store, useStore } from "../../api/Store.ts"
import * as Format from "../../text/Format.ts"
import { Action } from "../../ui/Action.tsx"
import type { Submission, Values } from "../../ui/Form.tsx"

/** Undefined while there is no download. */
const receivedBytes = new Store<number | undefined>(undefined)

const save = async (_: Values, { signal }: Submission): Promise<void> => {
  receivedBytes.set(0)
  const file = await Rest.download("backup", signal, (bytes) => receivedBytes.set(bytes))
    .finally(() => receivedBytes.set(undefined))
  const link = document.createElement("a")
  link.href = URL.createObjectURL(file)
  link.download = `backup-${new Date().toISOString().slice(0, 19).replaceAll(":", "")}Z.dkv`
  link.click()
  URL.revokeObjectURL(link.href)
}

export const Backup = (): JSX.Element => (
  <Action label="Download a backup" title="Download a backup of the store" run={save}>
    <p>
      The file has all keys and users, and is not encrypted. <code>dkv restore</code> makes a cluster of it.
    </p>
    <p>
      The browser saves it once it has all of it. For a store of several gigabytes, use <code>dkvctl backup save</code>.
    </p>
    <Progress />
  </Action>
)

/** The member does not know the size in advance. */
const Progress = (): JSX.Element | false => {
  const bytes = useStore(receivedBytes)
  return bytes !== undefined && <p role="status">Received {Format.size(bytes)} so far. Keep this dialog open.</p>
}
