/** Three members with TLS on both ports, and with users. */
import { Client } from "@dkv/client"
import type { ClientError } from "@dkv/client"
import type { Admin } from "@dkv/protocol"
import type { NodeServices } from "@effect/platform-node"
import { Context, Effect, FileSystem, Layer } from "effect"
import type { PlatformError, Scope } from "effect"
import type { BenchError } from "../BenchError.ts"
import * as Certificates from "../clusters/Certificates.ts"
import * as DkvCluster from "../clusters/DkvCluster.ts"
import * as DkvMembers from "../clusters/DkvMembers.ts"
import { soakCallMillis } from "../Limits.ts"

const login = { user: "app", password: "correct horse battery staple" }

const accounts: ReadonlyArray<Admin.AccessChange> = [
  { _tag: "AddUser", user: "root", password: login.password },
  { _tag: "GrantRole", user: "root", role: "root" },
  { _tag: "AddUser", ...login },
  { _tag: "AddRole", role: "app" },
  {
    _tag: "GrantPermission",
    role: "app",
    permission: { kind: "readwrite", key: Uint8Array.of(0), end: Uint8Array.of(0) }
  },
  { _tag: "GrantRole", user: "app", role: "app" },
  { _tag: "Enable" }
]

export interface SecureCluster extends Effect.Success<ReturnType<typeof DkvMembers.start>> {
  /** The index of the leader, once all members agree on it. */
  readonly awaitLeader: Effect.Effect<number, BenchError>
  /** Logs in with its certificate. */
  readonly root: Client.Client["Service"]
  /** A new client that logs in with a password, and begins at the member with this index. */
  readonly connect: (first: number) => Effect.Effect<Client.Client["Service"], ClientError, Scope.Scope>
  /** The certificate of the authority, and the login for REST. */
  readonly ca: string
  readonly auth: string
}

export const start = Effect.fnUntraced(function*(directory: string): Effect.fn.Return<
  SecureCluster,
  BenchError | ClientError | PlatformError.PlatformError,
  NodeServices.NodeServices | Scope.Scope
> {
  const files = yield* FileSystem.FileSystem
  const { args, tls } = yield* Certificates.create(`${directory}/certs`)
  const members = yield* DkvMembers.start(directory, { args: (name) => [...args(name), "--client-cert=optional"], tls })
  const awaitLeader = DkvCluster.awaitLeader(members.seats, soakCallMillis)
  yield* awaitLeader
  const endpoints = members.seats.map(({ endpoint }) => endpoint)
  const connect = (options: Client.Options) =>
    Effect.map(Layer.build(Client.layer({ timeout: soakCallMillis, ...options })), Context.get(Client.Client))
  const root = yield* connect({ endpoints, tls })
  for (const change of accounts) yield* root.changeAccess(change)
  return {
    ...members,
    awaitLeader,
    root,
    connect: (first: number) =>
      connect({
        endpoints: [...endpoints.slice(first), ...endpoints.slice(0, first)],
        tls: { caFile: tls.caFile },
        login
      }),
    ca: yield* files.readFileString(tls.caFile),
    auth: `${login.user}:${login.password}`
  }
})
