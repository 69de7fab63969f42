/** How a client can log in after status 401: with a password (RFC 7617 §2) or a token (RFC 6750 §3). */
import type { Headers } from "./Exchange.ts"
import type { FieldLines, Fields } from "../hpack/HeaderBlock.ts"

const basic = `Basic realm="dkv", charset="UTF-8"`

const bearer = (request: Headers): string =>
  `Bearer realm="dkv"${/^bearer /i.test(request.get("authorization") ?? "") ? `, error="invalid_token"` : ""}`

/** Each challenge has its own line, because browsers and Java read only the first one of a line. */
export const fields = (request: Headers): FieldLines => ({ "www-authenticate": [basic, bearer(request)] })

/** For a client that must not ask its user for a password. */
export const onlyToken: Fields = { "www-authenticate": `Bearer realm="dkv"` }
