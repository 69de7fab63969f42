import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Tls from "node:tls"
import * as Certificate from "../src/Certificate.ts"
import { directory, save } from "./files.ts"
import { listen, side } from "./sides.ts"

/** The suites that a client gets with TLS 1.2 and with TLS 1.3. */
const chosenOf = Effect.fnUntraced(function*(cipherSuites: ReadonlyArray<string>) {
  const authority = yield* Certificate.makeAuthority({ name: "a" })
  const member = yield* Certificate.issue(authority, { name: "m", hosts: ["127.0.0.1"], use: "both" })
  const { port } = yield* listen(yield* side({ ...save(yield* directory, "member", member), cipherSuites }))
  return yield* Effect.forEach(["TLSv1.2", "TLSv1.3"] as const, (maxVersion) =>
    Effect.callback<string>((resume) => {
      const socket = Tls.connect({ host: "127.0.0.1", port, ca: authority.certificate, maxVersion }, () => {
        const { standardName } = socket.getCipher()
        socket.destroy()
        resume(Effect.succeed(standardName))
      }).on("error", () => resume(Effect.succeed("refused")))
    }))
})

it.live.each([
  ["TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"],
  ["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA,TLS_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"],
  [
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256"
  ],
  ["TLS_AES_128_GCM_SHA256,TLS_RSA_WITH_3DES_EDE_CBC_SHA", "refused"]
])(
  "the suites %s limit only TLS 1.2",
  ([list, chosen]) =>
    Effect.map(chosenOf(list!.split(",")), (found) => assert.deepStrictEqual(found, [chosen, "TLS_AES_256_GCM_SHA384"]))
)

it.live("an unknown suite is refused by its name", () =>
  Effect.map(
    Effect.flip(side({ cipherSuites: ["ALL"] })),
    ({ message }) => assert.include(message, `the cipher suite "ALL" is not known`)
  ))
