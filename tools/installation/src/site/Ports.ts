/** Free ports, for code that uses promises. */
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect } from "effect"

export const free = (count: number): Promise<ReadonlyArray<number>> => Effect.runPromise(FreePorts.take(count))

/** Gives each loopback address of a text a free port, unless `fixed` has an address for its port. */
export const replace = async (text: string, fixed: Readonly<Record<string, string>>): Promise<string> => {
  const address = /\b(localhost|127\.0\.0\.1):([1-9]\d*)/g
  const ports = [...new Set(Array.from(text.matchAll(address), ([, , port]) => port!))]
  const taken = ports.length === 0 ? [] : await free(ports.length)
  return text.replaceAll(
    address,
    (_, host: string, port: string) => fixed[port] ?? `${host}:${taken[ports.indexOf(port)]}`
  )
}
