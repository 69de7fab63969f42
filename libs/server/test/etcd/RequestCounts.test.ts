import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { exchange } from "../HttpPorts.ts"
import { bytes, member } from "./Clients.ts"

it.live("calls are counted by their type and the version of their client, which cannot be any text", () =>
  Effect.gen(function*() {
    const { address, put, watch } = yield* member
    const from = (version: string) => ({ metadata: { "client-api-version": version } })
    for (const options of [from("3.6"), from("3.6"), from("secret"), {}]) yield* put("k", "", options)
    yield* (yield* watch(from("3.6"))).ask("createRequest", { key: bytes("k") })
    const metrics = yield* Effect.promise(() => exchange(address, "GET /metrics HTTP/1.0"))
    assert.sameMembers(
      [...metrics.match(/(?<=^etcd_server_client_requests_total).*/gm) ?? []],
      [
        `{type="unary",client_api_version="3.6"} 2`,
        `{type="stream",client_api_version="3.6"} 1`,
        `{type="unary",client_api_version="unknown"} 2`,
        `{type="stream",client_api_version="unknown"} 0`
      ]
    )
  }))
