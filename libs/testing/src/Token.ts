/** Requests to the port of `serve`, which admits only the system user who runs it. */
// @effect-diagnostics processEnv:off globalFetch:off
import { existsSync, readFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"

/** The first start of `serve` makes the token. */
export const read = (): string => readFileSync(file(), "utf8").trim()

export const authorization = (): string => `Bearer ${read()}`

/** Adds the token, unless the request has a login. A machine that has run only replicas of 0.3.0 has no token, and they need none. */
export const fetch = (url: string | URL, init: RequestInit = {}): Promise<Response> => {
  const headers = new Headers(init.headers)
  if (!headers.has("authorization") && existsSync(file())) headers.set("authorization", authorization())
  return globalThis.fetch(url, { ...init, headers })
}

const file = (): string => process.env.DKV_TOKEN_FILE ?? join(homedir(), ".dkv", "token")
