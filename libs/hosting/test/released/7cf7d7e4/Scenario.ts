/** What the scenarios of 7cf7d7e4 have besides those of earlier releases. */
import type * as Earlier from "../d3e69b15/Scenario.ts"

export interface Scenario extends Earlier.Scenario {
  /** What the release itself does in deploy 3, where today's code differs on purpose. */
  readonly byRelease?: Partial<Pick<Scenario, "script" | "work">>
}

export type Scenarios = Readonly<Record<string, Scenario>>
