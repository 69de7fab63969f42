/**
 * Refuses an HTTP/2 client that lacks TLS or a certificate. Its requests get the reason as their answer, because most
 * clients do not show the text of a GOAWAY frame.
 */
import { GrpcServer, Http2Server, Status } from "@dkv/http2"
import { Effect } from "effect"
import type { Socket } from "node:net"
import * as Limits from "./Limits.ts"

export const serve = (socket: Socket, message: string): Effect.Effect<void> => {
  const status = Status.make("PermissionDenied", message)
  return Http2Server.make.pipe(
    Effect.flatMap(({ serve }) =>
      serve(socket, (exchange) => GrpcServer.refuse(exchange, status), Effect.sleep(Limits.refusalMillis))
    ),
    Effect.timeoutOption(Limits.refusalMillis + Limits.lingerMillis),
    Effect.scoped,
    Effect.asVoid
  )
}
