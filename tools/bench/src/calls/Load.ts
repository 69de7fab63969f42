/** The load of the row actor-calls. It is the same code for all systems. */
export interface Load {
  readonly kind: "call" | "keyed" | "hot" | "send"
  readonly actors: number
  readonly callers: number
  readonly millis: number
}

let turn = 0

/** Operations per second. The time includes `settle`. */
export const rate = async (
  { actors, callers, millis }: Load,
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
