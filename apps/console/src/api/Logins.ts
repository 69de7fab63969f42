/** Begins and ends the login of this tab. */
import * as Limits from "../Limits.ts"
import * as Rest from "./Rest.ts"
import * as Session from "./Session.ts"
import type { Answer } from "./Types.ts"
import * as UserToken from "./UserToken.ts"

/** `earlierUser` is the user whose data and edits the page has. Another user gets a new page. */
export const logIn = async (user: string, password: string, earlierUser: string = user): Promise<void> => {
  const { token } = await Rest.ask<Answer<"access", "login">>("login", { user, password }, { authorization: "" })
  Session.begin(token, user === earlierUser ? "open" : "leaving")
  if (user !== earlierUser) location.reload()
}

/** Opens a port that admits only one system user. */
export const showToken = async (token: string): Promise<void> => {
  if (!/^[\da-f]{64}$/i.test(token)) {
    throw new Error("a token has 64 hexadecimal digits: paste the whole content of the file")
  }
  UserToken.keep(token)
  await Rest.get("status", {}, { authorization: "" })
  Session.state.set("open")
}

/** For one request, while the cluster has no leader that could make a token (RFC 7617 §2). */
export const basic = (user: string, password: string): string =>
  `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`

/** Ends the demand for a login if the member no longer makes it: authorization is off, or the leader is gone. */
export const checkDemand = async (): Promise<void> => {
  const status = await Rest.get("status", {}, { authorization: "" }).then(
    () => 200,
    ({ status }: Rest.RestError) => status
  )
  if ((status === 200 || status === 503) && Session.state.value !== "leaving") Session.state.set("open")
}

/**
 * The page is loaded again without its address, so that nothing of this user stays in it. That waits for the end of the token,
 * because a member that is down would give no new page.
 */
export const logOut = async (): Promise<void> => {
  Session.abandon()
  UserToken.forget()
  for (await endAbandoned(); Session.abandoned.value.length > 0; await endAbandoned()) {
    Session.isOverdue.set(true)
    await new Promise((resolve) => setTimeout(resolve, Limits.slowPollMillis))
  }
  location.replace(location.pathname)
}

/** Only a majority can end a token. One that is not ended stays in `Session.abandoned`, and the page says so. */
export const endAbandoned = async (): Promise<void> => {
  for (const token of Session.abandoned.value) {
    const hasEnded = await Rest.ask("logout", {}, { authorization: `Bearer ${token}` })
      .then(() => true, ({ status }: Rest.RestError) => status === 401)
    if (hasEnded) Session.abandoned.set(Session.abandoned.value.filter((other) => other !== token))
  }
}
