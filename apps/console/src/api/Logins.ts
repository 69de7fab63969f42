/** Begins and ends the login of this tab. */
import * as Rest from "./Rest.ts"
import * as Session from "./Session.ts"
import type { Answer } from "./Types.ts"

export const logIn = async (user: string, password: string): Promise<void> =>
  Session.begin((await Rest.ask<Answer<"access", "login">>("login", { user, password }, { authorization: "" })).token)

/** For one request, while the cluster has no leader that could make a token (RFC 7617 §2). */
export const basic = (user: string, password: string): string =>
  `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`

/** Ends the demand for a login if the member no longer makes it: authorization is off, or the leader is gone. */
export const checkDemand = async (): Promise<void> => {
  const status = await Rest.get("status", {}, { authorization: "" }).then(
    () => 200,
    ({ status }: Rest.RestError) => status
  )
  if (status === 200 || status === 503) Session.state.set("open")
}

/** The page is loaded again, so that nothing of this user stays in it. */
export const logOut = async (): Promise<void> => {
  try {
    await Rest.change("POST", "logout")
  } finally {
    Session.forget()
    location.reload()
  }
}
