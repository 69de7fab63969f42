/** A typed client for the HTTP routes of an application. It needs only `fetch`, and imports no code of the server. */
export { type Client, client } from "./web/Client.ts"
export { RequestError } from "./web/Requests.ts"
