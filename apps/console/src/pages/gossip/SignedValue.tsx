/** A value of the signed tree, with the chain of grants from the root to its writer. */
import type { JSX } from "preact"
import * as Address from "../../api/Address.ts"
import { useRest } from "../../api/Live.ts"
import type { Answer } from "../../api/Types.ts"
import * as Bytes from "../../text/Bytes.ts"
import { Current } from "../../ui/Current.tsx"
import { Badge, Card, Facts, Moment, Name } from "../../ui/Parts.tsx"
import { Value } from "../../ui/Value.tsx"

type Signed = Answer<"gossip", "value">

/** As `dkvctl gossip` prints it. */
export const Id = ({ id }: { readonly id: string }): JSX.Element => (
  <span title={id}>
    <Name text={id.slice(0, 16)} />
  </span>
)

export const SignedValue = (
  { name, params }: { readonly name: string; readonly params: Address.Params }
): JSX.Element => (
  <Card title={<Name text={name} />}>
    <Current live={useRest<Signed>("gossip/value", { key: name })}>
      {(signed) => (
        <>
          <Facts facts={{ Written: <Moment millis={signed.timeMillis} />, "Signed by": <Id id={signed.signer} /> }} />
          <Value
            value={Bytes.read(signed, "value")}
            form={params.form}
            hrefOf={(form) => Address.href("gossip", { ...params, form })}
          />
          <h3>Chain of grants</h3>
          <Chain signed={signed} />
        </>
      )}
    </Current>
  </Card>
)

const Chain = ({ signed: { grants, signer } }: { readonly signed: Signed }): JSX.Element => {
  const Holder = ({ id }: { readonly id: string }): JSX.Element => (
    <>
      <Id id={id} /> {id === signer && <Badge tone="good">Signer</Badge>}
    </>
  )
  return (
    <ol class="chain">
      <li>
        <Holder id={grants[0]?.issuer ?? signer} /> <Badge tone="accent">Root</Badge>
      </li>
      {grants.map(({ expiryMillis, holder, id, mayPassOn, pattern }) => (
        <li key={id}>
          <Holder id={holder} />
          <p class="muted">
            May write <Name text={pattern} />
            {mayPassOn && ", and pass that on"}
            {expiryMillis !== undefined && (
              <>
                , until <Moment millis={expiryMillis} />
              </>
            )}
          </p>
          <small>
            Grant <Id id={id} />
          </small>
        </li>
      ))}
    </ol>
  )
}
