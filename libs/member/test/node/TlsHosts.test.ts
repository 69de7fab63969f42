import { assert, describe, it } from "@effect/vitest"
import * as DkvNode from "../../src/node/DkvNode.ts"

describe("the certificates of a member", () => {
  const files = { certFile: "a.pem", keyFile: "a.key", trustedCaFile: "ca.pem" }
  const hostsOf = (...addresses: ReadonlyArray<string>) => {
    const { clientTls, peerTls } = DkvNode.withAddresses({
      name: "0",
      dataDirectory: "data",
      initialCluster: addresses.map((peerAddress, at) => ({ name: String(at), peerAddress })),
      peerTls: files,
      clientTls: files
    })
    return [peerTls?.host, clientTls?.host]
  }

  it("are checked for the host that the initial cluster lists", () => {
    assert.deepStrictEqual(hostsOf("db1.test:2380", "db2.test:2380"), ["db1.test", "db1.test"])
  })

  it("need no host for other members if there are none", () => {
    assert.deepStrictEqual(hostsOf("localhost:2380"), [undefined, "localhost"])
  })
})
