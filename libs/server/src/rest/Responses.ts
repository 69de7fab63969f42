/** Converts between the responses of Effect's router and the replies of the gateway. */
import { HttpServerResponse } from "effect/http"
import type { Reply } from "../http/RestCall.ts"
import type { Answer } from "../http/HttpRoutes.ts"

const json = "application/json"
const newline = Buffer.from("\n")

/** JSON ends with a newline, so that the prompt of a terminal follows in a line of its own. */
export const replyOf = ({ body, headers: { etag }, status }: HttpServerResponse.HttpServerResponse): Reply => {
  const headers = etag === undefined ? {} : { etag }
  if (body._tag === "Stream") return { status, headers, type: body.contentType, body: body.stream }
  if (body._tag !== "Uint8Array") return { status, headers, type: json, body: "" }
  const { body: bytes, contentType: type } = body
  const lacksNewline = type === json && bytes.at(-1) !== newline[0]
  return { status, headers, type, body: lacksNewline ? Buffer.concat([bytes, newline]) : bytes }
}

/** For an error whose HTTP status does not follow from its code. */
export const responseOf = ({ body, status, type }: Answer): HttpServerResponse.HttpServerResponse =>
  HttpServerResponse.uint8Array(Buffer.from(body), { status, contentType: type })
