/** The token of the system user, which the port of an application demands. It is in the link that `serve` prints, and all tabs share it. */
const name = "dkv.userToken"

/** During a logout, only this page has the token. It needs that to end a login. */
let forgotten: string | null = null

/** `Authorization` stays free for a login. */
export const headers = (): Record<string, string> => {
  const token = localStorage.getItem(name) ?? forgotten
  return token === null ? {} : { "dkv-token": token }
}

export const keep = (token: string): void => localStorage.setItem(name, token)

export const isKept = (): boolean => localStorage.getItem(name) !== null

export const forget = (): void => {
  forgotten = localStorage.getItem(name)
  localStorage.removeItem(name)
}

/** Whether a response with status 401 asks for this token, and not for a login. */
export const isDemanded = (headers: Headers): boolean =>
  headers.get("www-authenticate")?.includes(`realm="dkv system user"`) === true

/** Removes the token from the address, so that it is in no bookmark. Returns whether there was one. */
export const takeFromLink = (): boolean => {
  const token = /^#token=([\da-f]{64})/.exec(location.hash)?.[1]
  if (token === undefined) return false
  keep(token)
  history.replaceState(null, "", "#/")
  return true
}
