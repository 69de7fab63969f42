/** The login of this tab. It keeps a token until the tab closes, and never a password. */
import { Store } from "./Store.ts"

const name = "dkv.token"

/** `ended`: the member has refused a token. */
export const state: Store<"open" | "needed" | "ended"> = new Store<"open" | "needed" | "ended">("open")

export const token = (): string | null => sessionStorage.getItem(name)

export const begin = (token: string): void => {
  sessionStorage.setItem(name, token)
  state.set("open")
}

export const forget = (): void => sessionStorage.removeItem(name)

/** A request with this token has got status 401. It may be from before the latest login. */
export const refused = (sent: string | null): void => {
  if (sent !== token() || state.value !== "open") return
  forget()
  state.set(sent === null ? "needed" : "ended")
}
