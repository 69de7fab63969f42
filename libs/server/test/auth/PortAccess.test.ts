import { assert, it } from "@effect/vitest"
import type * as Net from "node:net"
import * as PortAccess from "../../src/auth/PortAccess.ts"

it("without a token, a closed port admits only this machine as it is", () => {
  const guardOf = (remoteAddress?: string) => PortAccess.make({})({ localAddress: "::1", remoteAddress } as Net.Socket)
  for (const address of ["127.0.0.1", "::ffff:127.0.0.2", "::1"]) assert.isUndefined(guardOf(address))
  for (const address of ["192.0.2.1", "::ffff:192.0.2.1", "2001:db8::1", undefined]) {
    assert.include(guardOf(address)?.refusal, "only with a client certificate")
    assert.isFalse(guardOf(address)?.takesToken(new Uint8Array(32)))
  }
})

it("a caller that a sidecar passes on from a loopback address is not on this machine", () => {
  const guard = PortAccess.make({})({ localAddress: "192.0.2.5", remoteAddress: "127.0.0.6" } as Net.Socket)
  assert.include(guard?.refusal, "only with a client certificate")
})
