/** The schemas of the actors and workflows that the program exposes. */
import { useLive } from "../../api/Live.ts"
import * as Rest from "../../api/Rest.ts"
import type { Catalog } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"

/** Undefined until the member has answered. A member knows only the runners that are up, so earlier names stay during a restart. */
export const useCatalog = (prefix: string): Catalog | undefined =>
  useLive(`schemas ${prefix}`, async (before: Catalog | undefined) => {
    const { actors, workflows } = await Rest.get<Catalog>("actors/schemas", { prefix })
    return { actors: merged(before?.actors, actors), workflows: merged(before?.workflows, workflows) }
  }, Limits.slowPollMillis).reading?.data

const merged = <A extends { readonly name: string }>(
  before: ReadonlyArray<A> | undefined,
  now: ReadonlyArray<A>
): ReadonlyArray<A> => [...new Map([...before ?? [], ...now].map((one) => [one.name, one])).values()]
