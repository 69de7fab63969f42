/** `/v1/gossip` must not show the tree to anyone whom the control address refuses. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as GossipSection from "../../src/rest/GossipSection.ts"

it.effect.each([
  { remote: "127.0.0.1:5000", isOn: false, isOpen: false, isAdmitted: true },
  { remote: "::1:5000", isOn: false, isOpen: false, isAdmitted: true },
  { remote: "::ffff:127.0.0.1:5000", isOn: false, isOpen: false, isAdmitted: true },
  { remote: "127.0.0.1:5000", isOn: false, isOpen: true, isAdmitted: false },
  { remote: "192.0.2.1:5000", isOn: false, isOpen: false, isAdmitted: false },
  { remote: "2001:db8::1:5000", isOn: false, isOpen: false, isAdmitted: false },
  { remote: "192.0.2.1:5000", isOn: true, isOpen: false, isAdmitted: true }
])(
  "$remote, authorization $isOn, behind a proxy $isOpen: admitted $isAdmitted",
  ({ isAdmitted, isOn, isOpen, remote }) =>
    Effect.gen(function*() {
      const { handlers } = GossipSection.make({ list: () => Effect.succeed([{ key: "/a" }]) } as any, {
        isOpen,
        isAuthorizationOn: Effect.succeed(isOn)
      })
      const request = { caller: { remote }, calls: { users: { checkLogin: () => Effect.succeed(isOn) } }, query: {} }
      const answer = yield* Effect.catch(handlers.keys!(request as never), ({ code }) => Effect.succeed(code))
      assert.deepStrictEqual(answer, isAdmitted ? { keys: ["/a"], more: false } : "PermissionDenied")
    })
)
