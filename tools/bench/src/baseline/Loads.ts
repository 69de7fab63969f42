/** The loads of both rows, by the names that `--loads` takes. */
import type { Load } from "./Load.ts"
import * as UsualLoads from "./UsualLoads.ts"
import * as WideLoads from "./WideLoads.ts"

export const all: Readonly<Record<string, Load>> = { ...UsualLoads.loads, ...WideLoads.loads }
