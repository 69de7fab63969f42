/** Checks the options of the HTTP handler. A program may have no compiler, and a mistake here would let everyone in. */
import { Predicate } from "effect"
import { AsyncLocalStorage } from "node:async_hooks"
import { warn } from "@dkv/shards/base/ProcessWarnings"
import type { Authorize } from "./Authorization.ts"

export interface HandlerOptions {
  /** The part of the path before the routes, such as `/api`. Default: none. */
  readonly basePath?: string | undefined
  /** Other sites whose pages may call, such as `https://shop.example`. `*` admits all, but without cookies. Default: none. */
  readonly allowOrigins?: ReadonlyArray<string> | undefined
  /** The names under which this server may be reached, such as `localhost`. Default: all. */
  readonly allowHosts?: ReadonlyArray<string> | undefined
  /** Decides on each request, and names its user. Default: all requests pass. */
  readonly authorize?: Authorize | undefined
  /** Abort it when your server stops. Streams and waits for runs then end after 3 s. Default: `nodeListener` notices the close of its server. */
  readonly stopSignal?: AbortSignal | undefined
}

/** A function in place of the options is the guard, unless it is the `next` of a framework. A bundler may have numbered that name. */
export const withGuard = <A>(given: A): A | HandlerOptions =>
  typeof given === "function" && !/^(?:bound )*_?next[$_\d]*$/.test(given.name)
    ? { authorize: given as Authorize }
    : given

/** The guard of a listener whose function takes only the request, and so cannot pass it on. */
export const inherited: AsyncLocalStorage<Authorize | undefined> = new AsyncLocalStorage()

/** Throws at a mistyped guard. Frameworks pass their own objects as the second argument, so only a near miss is refused. */
export const check = (given: HandlerOptions): HandlerOptions => {
  const options = withGuard(given)
  const wrong = Object.keys(options).find((name) =>
    /^(authori[sz]er?|allow(ed)?Hosts?)$/i.test(name) && name !== "authorize" && name !== "allowHosts"
  )
  if (wrong !== undefined) throw new Error(`${wrong} is no option: write authorize or allowHosts`)
  if (options.authorize !== undefined) return options
  const authorize = inherited.getStore()
  if (authorize !== undefined) return { ...options, authorize }
  warnOfGuard(options)
  return options
}

/** Each of these may be meant, or may come from a framework. So they are not refused. */
const warnOfGuard = (options: object): void => {
  const ignored = (what: string): void =>
    warn(what, `the handler of HTTP ignores ${what}, and lets everyone in: give { authorize } as its second argument`)
  if (typeof options === "function") ignored("a function with the name next")
  if (typeof options === "boolean" || options instanceof Response) ignored("a verdict")
  if (Predicate.hasProperty(options, "authorize")) {
    warn(
      "undefined authorize",
      "authorize is undefined, so the handler of HTTP lets everyone in: give a function, or leave it out"
    )
  }
  for (const name of Object.keys(options)) {
    const value: unknown = Reflect.get(options, name)
    const isGuard = name === "options"
      ? Predicate.hasProperty(value, "authorize")
      : /auth|autor|guard/i.test(name) && typeof value === "function"
    if (isGuard) ignored(`the option ${name}`)
  }
}
