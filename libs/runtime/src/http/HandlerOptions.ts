/** The options of the HTTP handler. A program may have no compiler, so they are checked at each request. */
import { shown } from "@dkv/shards/base/ValueText"
import * as Limits from "@dkv/shards/base/Limits"
import type { Authorize } from "./Authorization.ts"

export interface HandlerOptions {
  /** Decides on each request, and names its user. With `"public"`, everyone may use all that is exposed. */
  readonly authorize: Authorize | "public"
  /** The part of the path before the routes, such as `/api`. Default: none. */
  readonly basePath?: string | undefined
  /** Other sites whose pages may call, such as `https://shop.example`. `*` admits all, but without cookies. Default: none. */
  readonly allowOrigins?: ReadonlyArray<string> | undefined
  /** The names of this server, such as `shop.example`. `*` admits all. Default: `localhost` and IP addresses. */
  readonly allowHosts?: ReadonlyArray<string> | undefined
  /** The size of a request, up to 16 MiB. Only workflows and their events take more than the default of 1 000 000. */
  readonly requestBytesMax?: number | undefined
  /** Abort it when your server stops. Streams and waits for runs then end after 3 s. Default: `nodeListener` notices the close of its server. */
  readonly stopSignal?: AbortSignal | undefined
}

const names: ReadonlyArray<string> = [
  "authorize",
  "basePath",
  "allowOrigins",
  "allowHosts",
  "requestBytesMax",
  "stopSignal"
]

/** Throws unless the options say who may call. */
export const check = (given: HandlerOptions | undefined): HandlerOptions => {
  if (typeof given?.authorize !== "function" && given?.authorize !== "public") {
    throw new Error(
      "the request was not served, because the options of app.fetch or Actors.handler do not say who may call: " +
        `give { authorize } with a function, or { authorize: "public" } to let everyone in`
    )
  }
  const other = Object.entries(given).find(([name, value]) => value !== undefined && !names.includes(name))
  if (other !== undefined) {
    throw new Error(`the request was not served, because ${other[0]} is no option: give ${names.join(", ")}`)
  }
  const { requestBytesMax = 1 } = given
  if (!Number.isInteger(requestBytesMax) || requestBytesMax < 1 || requestBytesMax > Limits.valueBytesMax) {
    throw new Error(
      `the request was not served, because requestBytesMax is ${
        shown(requestBytesMax)
      }: give a number up to 16 * 1024 * 1024`
    )
  }
  return given
}
