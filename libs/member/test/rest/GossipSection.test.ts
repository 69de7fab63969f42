/** `/v1/gossip` must not show the tree to anyone whom the control address refuses. */
import { assert, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import * as GossipSection from "../../src/rest/GossipSection.ts"

const local = { remote: "127.0.0.1:5000", isOn: false, isOpen: false }

it.effect.each<typeof local & { headers?: object; isAdmitted: boolean }>([
  { remote: "127.0.0.1:5000", isOn: false, isOpen: false, isAdmitted: true },
  { remote: "::1:5000", isOn: false, isOpen: false, isAdmitted: true },
  { remote: "::ffff:127.0.0.1:5000", isOn: false, isOpen: false, isAdmitted: true },
  { remote: "127.0.0.1:5000", isOn: false, isOpen: true, isAdmitted: false },
  { remote: "192.0.2.1:5000", isOn: false, isOpen: false, isAdmitted: false },
  { remote: "2001:db8::1:5000", isOn: false, isOpen: false, isAdmitted: false },
  { remote: "192.0.2.1:5000", isOn: true, isOpen: false, isAdmitted: true },
  { ...local, headers: { "x-forwarded-for": "192.0.2.1" }, isAdmitted: false },
  { ...local, headers: { forwarded: "for=127.0.0.1" }, isAdmitted: false },
  { ...local, headers: { via: "1.1 proxy" }, isOn: true, isAdmitted: true },
  { ...local, headers: { ":authority": "dkv.example.org" }, isAdmitted: false },
  { ...local, headers: { ":authority": "db1:8080" }, isAdmitted: false },
  { ...local, headers: { ":authority": "db1:3000" }, isAdmitted: true },
  { ...local, headers: { ":authority": "localhost:8080" }, isAdmitted: true }
])(
  "$remote, authorization $isOn, open $isOpen, headers $headers: admitted $isAdmitted",
  ({ headers = {}, isAdmitted, isOn, isOpen, remote }) =>
    Effect.gen(function*() {
      const { handlers } = GossipSection.make({ list: () => Effect.succeed([{ key: "/a" }]) } as any, {
        isOpen,
        isAuthorizationOn: Effect.succeed(isOn)
      })
      const call = {
        exchange: { headers: new Map(Object.entries(headers)) },
        peer: { connection: { raw: Option.some({ localPort: 3000 }) } }
      }
      const request = {
        call,
        caller: { remote },
        calls: { users: { checkLogin: () => Effect.succeed(isOn) } },
        query: {}
      }
      const answer = yield* Effect.catch(handlers.keys!(request as never), ({ code }) => Effect.succeed(code))
      assert.deepStrictEqual(answer, isAdmitted ? { keys: ["/a"], more: false } : "PermissionDenied")
    })
)
