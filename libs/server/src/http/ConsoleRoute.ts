/** `/ui`: the files of the console. They need no login, because all data comes from `/v1`. */
import { Context, Effect, Layer } from "effect"
import { type Answer, HttpRoutes, onlyGet, text } from "./HttpRoutes.ts"

export interface File {
  readonly plain: Uint8Array
  readonly gzip: Uint8Array
}

/** By their names. It runs at the first request, and fails with the reason why there are none. */
export type Load = Effect.Effect<ReadonlyMap<string, File>, string>

/** Without it, a member has no console. */
export const Files: Context.Reference<Load | undefined> = Context.Reference<Load | undefined>(
  "@dkv/server/ConsoleFiles",
  { defaultValue: () => undefined }
)

/** Only its own files and this member. With Trusted Types, the browser refuses any text as markup or as a script. */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'"
].join("; ")

const security = {
  "content-security-policy": policy,
  "x-frame-options": "DENY",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer"
}

const types: Readonly<Record<string, string>> = {
  html: "text/html; charset=utf-8",
  js: "text/javascript; charset=utf-8",
  css: "text/css; charset=utf-8",
  svg: "image/svg+xml"
}

const page = "index.html"

export const layer: Layer.Layer<never, never, HttpRoutes> = Layer.effectDiscard(Effect.gen(function*() {
  const load = yield* Files
  if (load === undefined) return
  let files: ReadonlyMap<string, File> | undefined
  let logged: string | undefined
  // The reason may have paths of this machine, and the request needs no login.
  const warn = (why: string) => why === logged ? Effect.void : Effect.logWarning(logged = why)
  const loaded = Effect.suspend(() =>
    files === undefined ? Effect.map(Effect.tapError(load, warn), (all) => files = all) : Effect.succeed(files)
  )
  const handler = onlyGet(({ incoming, rest }) =>
    // The page has only relative addresses, so that it also works below a path of a proxy.
    rest.length === 0 ? Effect.succeed(text(308, "see /ui/\n", { location: "ui/" })) : Effect.match(loaded, {
      onFailure: () => text(404, "this member cannot read the files of the console: its log has the reason\n"),
      onSuccess: (all) => answerOf(all, rest.join("/") || page, String(incoming.headers["accept-encoding"] ?? ""))
    })
  )
  yield* (yield* HttpRoutes).add("ui", handler, { isDefault: true })
}))

const answerOf = (files: ReadonlyMap<string, File>, name: string, encodings: string): Answer => {
  const file = files.get(name)
  if (file === undefined) return text(404, "not found: the console is at /ui/\n")
  // RFC 9110 §12.5.3
  const isGzip = /\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/i.test(encodings)
  return {
    status: 200,
    type: types[name.slice(name.lastIndexOf(".") + 1)] ?? "text/plain; charset=utf-8",
    headers: {
      ...security,
      // The name of an asset has the hash of its content.
      "cache-control": name.startsWith("assets/") ? "max-age=31536000, immutable" : "no-cache",
      vary: "accept-encoding",
      ...isGzip && { "content-encoding": "gzip" }
    },
    body: isGzip ? file.gzip : file.plain
  }
}
