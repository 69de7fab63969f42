/** Prepares keys for programs. */
import { withJson } from "./WideLeaseJson.ts"
import type { KeyValue } from "./Operation.ts"

export { withJson }

/** The key with bytes of its own. Otherwise a small key keeps the whole frame or page in memory that it is a view of. */
export const copy = ({ createRevision, key, lease, modRevision, value, version, wideLease }: KeyValue): KeyValue =>
  withJson({
    key: new Uint8Array(key),
    value: new Uint8Array(value),
    createRevision,
    modRevision,
    version,
    lease,
    ...wideLease !== undefined && { wideLease }
  })
