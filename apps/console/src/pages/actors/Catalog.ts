/** The schemas of the actors and workflows that the program exposes. */
import { useRest } from "../../api/Live.ts"
import type { Catalog } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"

/** Undefined until the member has answered. */
export const useCatalog = (prefix: string): Catalog | undefined =>
  useRest<Catalog>("actors/schemas", { prefix }, Limits.navigationPollMillis).reading?.data
