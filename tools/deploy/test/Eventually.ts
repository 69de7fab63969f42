import { vi } from "vitest"

/** Repeats a check until it passes. */
export const eventually = <A>(check: () => A | Promise<A>): Promise<A> =>
  vi.waitFor(check, { timeout: 60_000, interval: 200 })
