/** The load of the rows actor-calls and workflows. It is the same code for all systems. */
export interface Load {
  readonly kind: "call" | "keyed" | "hot" | "send" | "workflow"
  /** The steps of a workflow. */
  readonly steps?: number
  /** The time that each of them takes. */
  readonly stepMillis?: number
  /** The call or the workflow is an `async` function. */
  readonly isAsync?: boolean
  readonly actors: number
  readonly callers: number
  readonly millis: number
}

/** A longer workflow has a durable sleep of 1 ms after so many steps. */
export const stepsBetweenSleeps = 10

/** A workflow returns the number of its steps. */
export const expectSteps = (steps: number) => (result: unknown): void => {
  if (Number(result) !== steps) throw new Error(`a workflow of ${steps} steps has returned ${String(result)}`)
}

let turn = 0

/** Operations per second. The time includes `settle`. */
export const rate = async (
  { actors, callers, millis }: Pick<Load, "actors" | "callers" | "millis">,
  operation: (id: string) => Promise<unknown>,
  settle?: () => Promise<unknown>
): Promise<number> => {
  const begun = performance.now()
  let count = 0
  await Promise.all(Array.from({ length: callers }, async () => {
    for (; performance.now() < begun + millis; count++) await operation(String(turn++ * 7919 % actors))
  }))
  await settle?.()
  return 1000 * count / (performance.now() - begun)
}
