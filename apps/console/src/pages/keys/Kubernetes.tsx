/** A value of Kubernetes with its kind and its fields. The data of a Secret appears only after a click. */
import type { ComponentChildren, JSX } from "preact"
import { useMemo, useState } from "preact/hooks"
import { useLive } from "../../api/Live.ts"
import * as Objects from "../../kubernetes/Objects.ts"
import * as Protobuf from "../../kubernetes/Protobuf.ts"
import * as Limits from "../../Limits.ts"
import { Empty, Facts, Failure, Name, Notice } from "../../ui/Parts.tsx"
import { Start, Value, type ValueProps } from "../../ui/Value.tsx"

/** Any value of a key. */
export const KeyValue = ({ name, ...props }: ValueProps & { readonly name: string }): JSX.Element => {
  const isObject = useMemo(() => Objects.isObject(props.value), [props.value])
  const encrypted = Objects.encrypted(name, props.value)
  if (encrypted !== undefined) {
    return (
      <>
        <About facts={encrypted} />
        <Value {...props} fields={<Notice>Kubernetes has encrypted this value. Read it with kubectl.</Notice>} />
      </>
    )
  }
  return !isObject ? <Value {...props} /> : (
    <Decoded key={name} values={[props.value]} hasFacts>
      {([yaml], isHidden) => {
        const fields = <Start text={yaml!} show={colored} />
        return isHidden ? fields : <Value {...props} fields={fields} />
      }}
    </Decoded>
  )
}

interface DecodedProps {
  readonly values: ReadonlyArray<string>
  readonly hasFacts?: boolean
  /** Gets the values, with each object as YAML. */
  readonly children: (texts: ReadonlyArray<string>, isHidden: boolean) => ComponentChildren
}

export const Decoded = ({ children, hasFacts = false, values }: DecodedProps): JSX.Element => {
  const { error, reading } = useLive("fields of Kubernetes", load, Limits.navigationPollMillis)
  const [isRevealed, setRevealed] = useState(false)
  const all = useMemo(
    () =>
      reading &&
      values.map((yaml): Objects.Shown =>
        Objects.isObject(yaml) ? Objects.show(reading.data, yaml) : { facts: {}, yaml }
      ),
    [reading?.data, ...values]
  )
  if (all === undefined) return error === undefined ? <Empty>Loading…</Empty> : <Failure error={error} />
  const isSecret = all.some(({ revealed }) => revealed !== undefined)
  return (
    <>
      {(hasFacts || isSecret) && (
        <div class="heading">
          {hasFacts && <About facts={all[0]!.facts} />}
          {isSecret && (
            <button type="button" onClick={() => setRevealed(!isRevealed)}>
              {isRevealed ? "Hide" : "Show"} the secret
            </button>
          )}
        </div>
      )}
      {children(all.map(({ revealed, yaml }) => isRevealed ? revealed ?? yaml : yaml), isSecret && !isRevealed)}
    </>
  )
}

let messages: Protobuf.Messages | undefined

/** Only a tab that shows such a value loads the names of the fields. */
const load = async (): Promise<Protobuf.Messages> => {
  if (messages !== undefined) return messages
  const response = await fetch(new URL("../../kubernetes/fields.txt", import.meta.url)).catch(() => undefined)
  if (!response?.ok) throw new Error("the member has not sent the names of the fields: load the page again")
  return messages = Protobuf.messagesOf(await response.text())
}

const About = ({ facts }: Pick<Objects.Shown, "facts">): JSX.Element => (
  <Facts
    facts={Object.fromEntries(
      Object.entries(facts).map(([title, text]) => [title, text && <Name key={title} text={text} />])
    )}
  />
)

const colored = (yaml: string): ComponentChildren =>
  yaml.split(/^([ -]*\w[\w./-]*:)(?= |$)/m).map((part, at) =>
    at % 2 === 0 ? part : <span key={at} class="label">{part}</span>
  )
