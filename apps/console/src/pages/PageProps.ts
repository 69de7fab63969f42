import type { Params } from "../api/Address.ts"
import type { Me } from "../api/Types.ts"

/** What each page gets. */
export interface PageProps {
  readonly params: Params
  /** Undefined until it is known. It only chooses what to offer: the member checks each request. */
  readonly me: Me | undefined
  /** The prefixes that are known to have actors. */
  readonly applications: ReadonlyArray<string>
}
