import { assert, describe, it } from "@effect/vitest"
import { failedLoginsMax, handshakeMillisMax, unauthenticatedMax } from "../src/Limits.ts"
import { LoginLimit } from "../src/ssh/LoginLimit.ts"

/** Begins logins that never succeed, at all addresses in turn, and returns how many were not refused. */
const attack = (limit: LoginLimit, addresses: ReadonlyArray<string>, seconds: number): number => {
  let count = 0
  for (let millis = 0; millis < seconds * 1000; millis++) {
    for (const address of addresses) if (limit.begin(address, millis) !== undefined) count++
  }
  return count
}

describe("the limit for failed logins", () => {
  const { member, stranger, strangers } = failedLoginsMax

  it("leaves room for others while one address attacks", () => {
    const limit = new LoginLimit(0)
    assert.isAtMost(attack(limit, ["10.0.0.9"], 10), stranger.burst + 10 * stranger.perSecond)
    assert.isDefined(limit.begin("10.0.0.1", 10_000))
  })

  it("counts an IPv6 network as one address", () => {
    const addresses = Array.from({ length: 100 }, (_, at) => `fd00:0:0:1::${at}`)
    assert.isAtMost(attack(new LoginLimit(0), addresses, 1), stranger.burst + stranger.perSecond)
  })

  it("lets members in while any number of strangers attack", () => {
    const limit = new LoginLimit(0)
    limit.addMember("10.0.0.1", 0)
    limit.succeed(limit.begin("::ffff:10.0.0.2", 0)!, 0)
    const addresses = Array.from({ length: 100 }, (_, at) => `10.0.1.${at}`)
    assert.isAtMost(attack(limit, addresses, 10), strangers.burst + 10 * strangers.perSecond)
    assert.isUndefined(limit.begin("10.0.0.3", 9_999))
    for (const address of ["10.0.0.1", "10.0.0.2"]) {
      for (let count = 0; count < 1000; count++) {
        const login = limit.begin(address, 10_000)
        assert.isDefined(login)
        limit.succeed(login!, 10_000)
      }
      for (let count = 0; count < member.burst; count++) assert.isDefined(limit.begin(address, 10_000))
      assert.isUndefined(limit.begin(address, 10_000))
    }
  })

  it("keeps strangers from filling the port", () => {
    assert.isBelow(strangers.burst + strangers.perSecond * handshakeMillisMax / 1000, unauthenticatedMax)
  })
})
