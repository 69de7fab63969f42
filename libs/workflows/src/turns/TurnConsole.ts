/** A framework may let `console` send its lines, or give them ids. So in a turn, its methods run as no part of the body. */
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"

const apart: ProxyHandler<Console> = {
  get(original, name): unknown {
    const method: unknown = Reflect.get(original, name)
    if (typeof method !== "function" || name === "Console") return method
    return (...given: Array<unknown>): unknown =>
      AsyncContexts.as(AsyncContexts.other, () => method.apply(original, given))
  }
}

let last: Readonly<Record<"original" | "replaced", Console>> | undefined

export const replace = (): void => {
  if (last?.original !== console) last = { original: console, replaced: new Proxy(console, apart) }
  globalThis.console = last.replaced
}

export const restore = (): void => {
  if (console === last?.replaced) globalThis.console = last.original
}
