/** Begins and ends the login of this tab. */
import * as Rest from "./Rest.ts"
import * as Session from "./Session.ts"
import type { Answer } from "./Types.ts"

export const logIn = async (user: string, password: string): Promise<void> =>
  Session.begin((await Rest.ask<Answer<"access", "login">>("login", { user, password })).token)

/** The page is loaded again, so that nothing of this user stays in it. */
export const logOut = async (): Promise<void> => {
  try {
    await Rest.change("POST", "logout")
  } finally {
    Session.forget()
    location.reload()
  }
}
