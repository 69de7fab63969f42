/** Who a client is, if it has no certificate. */
import { Address, Limits as WireLimits, Login } from "@dkv/protocol"
import { Redacted, Result } from "effect"
import { ClientError } from "../ClientError.ts"
import * as Limits from "../Limits.ts"

export type LoginOptions =
  | { readonly user: string; readonly password: string | Redacted.Redacted<string> }
  /** From `logIn`. */
  | { readonly token: Uint8Array }

const invalid = (message: string): Result.Result<never, ClientError> =>
  Result.fail(new ClientError({ reason: "Invalid", message }))

/** The bytes that members get. */
export const encode = (options: LoginOptions): Result.Result<Uint8Array, ClientError> => {
  if ("token" in options) {
    return options.token.length === WireLimits.tokenBytes
      ? Result.succeed(Login.encode({ _tag: "Token", token: options.token })!)
      : invalid(`a token has ${WireLimits.tokenBytes} bytes, not ${options.token.length}`)
  }
  const { password, user } = options
  if (user === "") return invalid("the name of the user is empty")
  const text = Redacted.isRedacted(password) ? Redacted.value(password) : password
  const login = Login.encode({ _tag: "Password", user, password: text })
  return login === undefined
    ? invalid(
      `the name of a user has at most ${WireLimits.userBytesMax} bytes, and a password ${WireLimits.passwordBytesMax}`
    )
    : Result.succeed(login)
}

/** An endpoint on another machine, where a password would travel unencrypted. */
export const remoteOf = (endpoints: ReadonlyArray<string>): string | undefined =>
  endpoints.find((endpoint) => {
    const host = Address.fromText(endpoint, Limits.clientPort)?.host ?? ""
    return !(host === "" || host === "localhost" || host === "::1" || /^127(?:\.\d+){3}$/.test(host))
  })

/** A token as text, for command lines and variables. */
export const textOf = (token: Uint8Array): string => {
  let text = ""
  for (const byte of token) text += byte.toString(16).padStart(2, "0")
  return text
}

/** The token that `textOf` has returned; undefined for another text. */
export const tokenOf = (text: string): Uint8Array | undefined => {
  const digits = text.trim().match(/^(?:[0-9a-f]{2})+$/i) === null ? [] : text.trim().match(/../g) ?? []
  const token = Uint8Array.from(digits, (pair) => Number.parseInt(pair, 16))
  return token.length === WireLimits.tokenBytes ? token : undefined
}
