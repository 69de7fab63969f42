/** What a batch of commands changes in users, roles and logins. Readers do not see it before the batch is complete. */
import type { Storage } from "@dkv/storage"
import * as Access from "./Access.ts"
import type { AccessChange } from "./AccessChange.ts"
import type { LeaseId } from "../format/LeaseId.ts"
import { idOfToken, isOfToken, type LeaseDraft } from "../lease/LeaseTable.ts"
import * as Limits from "../Limits.ts"
import { type Permission, rootRole } from "./Rights.ts"

/** Why a change has no effect. The positions are in the results that raft keeps, so only append. */
export const refusals = [
  "UserNotFound",
  "UserExists",
  "RoleNotFound",
  "RoleExists",
  "PermissionNotFound",
  "RootMissing",
  "RootNeeded",
  "LoginFull",
  "TooMany",
  "PasswordChanged"
] as const
export type Refusal = (typeof refusals)[number]

type Changes = { readonly [Part in "users" | "roles" | "tokens" | "sessions"]: Set<string> }

export class AccessDraft {
  /** After the commands so far. */
  now: Access.Access
  private readonly before: Access.Access
  private readonly leases: LeaseDraft
  /** The digests of tokens by their leases, once one of them has ended. */
  private digests: Map<LeaseId, string> | undefined
  /** The names of changed entries. Most batches have none. */
  private changed: Changes | undefined

  constructor(before: Access.Access, leases: LeaseDraft) {
    this.before = this.now = before
    this.leases = leases
  }

  /** Changes an entry of a part. The first change of a batch copies the part. */
  private set<Part extends keyof Changes, Value>(
    part: Part,
    name: string,
    value: Access.Access[Part] extends ReadonlyMap<string, infer Entry> ? Entry | undefined : never
  ): void {
    const isCopied = this.now[part] !== this.before[part]
    const entries = (isCopied ? this.now[part] : new Map(this.now[part] as ReadonlyMap<string, Value>)) as Map<
      string,
      unknown
    >
    if (value === undefined) entries.delete(name)
    else entries.set(name, value)
    this.changed ??= { users: new Set(), roles: new Set(), tokens: new Set(), sessions: new Set() }
    this.changed[part].add(name)
    if (!isCopied) this.now = { ...this.now, [part]: entries }
  }

  /** Rights have changed. Writes that were checked before are checked again. */
  private changeRights(isEnabled = this.now.isEnabled): void {
    this.now = { ...this.now, isEnabled, revision: this.now.revision + 1, known: new Map() }
  }

  /** Returns why the change has no effect, or undefined. `index` is the log index of the command. */
  run(change: AccessChange, index: number): Refusal | undefined {
    switch (change._tag) {
      case "Login":
        return this.login(change, index)
      case "Logout": {
        if (this.now.tokens.has(change.digest)) this.leases.end(idOfToken(change.digest))
        return undefined
      }
      case "OpenSession":
        this.set("sessions", change.session, change.user)
        this.dropSessions()
        return undefined
      default: {
        const refusal = this.changeAccess(change)
        if (refusal === undefined) {
          this.changeRights(change._tag === "Enable" || (change._tag !== "Disable" && this.now.isEnabled))
        }
        return refusal
      }
    }
  }

  private login(
    { digest, hash, ttlMillis, user }: AccessChange & { readonly _tag: "Login" },
    index: number
  ): Refusal | undefined {
    const found = this.now.users.get(user)
    if (found === undefined) return "UserNotFound"
    if (hash !== "" && hash !== found.hash) return "PasswordChanged"
    const lease = idOfToken(digest)
    const isFull = this.leases.isFull || this.leases.get(lease) !== undefined ||
      this.now.tokens.size >= Limits.tokensMax || this.countOf(user) >= Limits.userTokensMax
    if (isFull) return "LoginFull"
    this.leases.begin(lease, Math.max(ttlMillis, Limits.leaseMillisMin), index)
    this.digests?.set(lease, digest)
    this.set("tokens", digest, user)
    return undefined
  }

  private countOf(user: string): number {
    let count = 0
    for (const owner of this.now.tokens.values()) if (owner === user) count++
    return count
  }

  /** The number of sessions is limited by raft, which does not tell when one ends. The oldest ones are forgotten. */
  private dropSessions(): void {
    if (this.now.sessions.size <= 2 * Limits.sessionUsersMax) return
    const names = [...this.now.sessions.keys()].sort()
    for (const name of names.slice(0, -Limits.sessionUsersMax)) this.set("sessions", name, undefined)
  }

  private changeAccess(
    change: Exclude<AccessChange, { readonly _tag: "Login" | "Logout" | "OpenSession" }>
  ): Refusal | undefined {
    const { isEnabled, roles, users } = this.now
    switch (change._tag) {
      case "AddUser":
        if (users.has(change.user)) return "UserExists"
        if (users.size >= Limits.usersMax) return "TooMany"
        this.set("users", change.user, { hash: change.hash, roles: [] })
        return undefined
      case "SetPassword": {
        const user = users.get(change.user)
        if (user === undefined) return "UserNotFound"
        this.set("users", change.user, { ...user, hash: change.hash })
        this.endTokens(change.user)
        return undefined
      }
      case "DeleteUser":
        if (!users.has(change.user)) return "UserNotFound"
        if (isEnabled && change.user === Access.rootUser) return "RootNeeded"
        this.set("users", change.user, undefined)
        this.endTokens(change.user)
        return undefined
      case "GrantRole": {
        const user = users.get(change.user)
        if (user === undefined) return "UserNotFound"
        // As in etcd, the role root needs no permissions, and exists without being made.
        if (change.role !== rootRole && !roles.has(change.role)) return "RoleNotFound"
        if (!user.roles.includes(change.role)) {
          this.set("users", change.user, { ...user, roles: [...user.roles, change.role].sort() })
        }
        return undefined
      }
      case "RevokeRole": {
        const user = users.get(change.user)
        if (user === undefined) return "UserNotFound"
        if (!user.roles.includes(change.role)) return "RoleNotFound"
        if (isEnabled && change.user === Access.rootUser && change.role === rootRole) return "RootNeeded"
        this.set("users", change.user, { ...user, roles: user.roles.filter((role) => role !== change.role) })
        return undefined
      }
      case "AddRole":
        if (change.role === rootRole || roles.has(change.role)) return "RoleExists"
        if (roles.size >= Limits.rolesMax) return "TooMany"
        this.set("roles", change.role, [])
        return undefined
      case "DeleteRole":
        if (change.role === rootRole) return "RootNeeded"
        if (!roles.has(change.role)) return "RoleNotFound"
        this.set("roles", change.role, undefined)
        for (const [name, user] of this.now.users) {
          if (!user.roles.includes(change.role)) continue
          this.set("users", name, { ...user, roles: user.roles.filter((role) => role !== change.role) })
        }
        return undefined
      case "GrantPermission": {
        const { end, key, kind, role } = change
        const others = this.othersOf(role, change)
        if (others === undefined) return "RoleNotFound"
        if (others.length >= Limits.permissionsMax) return "TooMany"
        this.set("roles", role, [...others, { kind, key, end }].sort(inOrder))
        return undefined
      }
      case "RevokePermission": {
        const others = this.othersOf(change.role, change)
        if (others === undefined) return "RoleNotFound"
        if (others.length === roles.get(change.role)!.length) return "PermissionNotFound"
        this.set("roles", change.role, others)
        return undefined
      }
      case "Enable":
        return users.get(Access.rootUser)?.roles.includes(rootRole) === true ? undefined : "RootMissing"
      case "Disable":
        return undefined
    }
  }

  /** The permissions of a role for other ranges. Undefined if there is no such role. */
  private othersOf(role: string, range: Pick<Permission, "key" | "end">): ReadonlyArray<Permission> | undefined {
    return this.now.roles.get(role)?.filter(({ end, key }) => key !== range.key || end !== range.end)
  }

  private endTokens(user: string): void {
    for (const [digest, owner] of [...this.now.tokens]) if (owner === user) this.leases.end(idOfToken(digest))
  }

  /** A lease has ended, and its token with it. */
  endLease(id: LeaseId): void {
    if (!isOfToken(id)) return
    this.digests ??= new Map(Array.from(this.now.tokens.keys(), (digest) => [idOfToken(digest), digest]))
    const digest = this.digests.get(id)
    if (digest === undefined || !this.now.tokens.has(digest)) return
    this.set("tokens", digest, undefined)
    this.now = { ...this.now, endedTokens: this.now.endedTokens + 1 }
  }

  get isEmpty(): boolean {
    return this.now === this.before
  }

  /** Adds the rows to write. */
  write(writes: Array<Storage.Write>): void {
    const { now } = this
    if (now.revision !== this.before.revision) writes.push(Access.switchRow(now))
    if (this.changed === undefined) return
    for (const name of this.changed.users) writes.push(Access.userRow(name, now.users.get(name)))
    for (const name of this.changed.roles) writes.push(Access.roleRow(name, now.roles.get(name)))
    for (const name of this.changed.tokens) writes.push(Access.tokenRow(name, now.tokens.get(name)))
    for (const name of this.changed.sessions) writes.push(Access.sessionRow(name, now.sessions.get(name)))
  }
}

const inOrder = (one: Permission, other: Permission): number =>
  one.key === other.key ? (one.end < other.end ? -1 : 1) : one.key < other.key ? -1 : 1
