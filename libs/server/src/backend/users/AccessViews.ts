/** Users and roles as clients get them, in the order of their names. */
import { Access } from "@dkv/kv"
import { Admin, Limits as WireLimits } from "@dkv/protocol"
import { Stream } from "effect"

export const whole = (access: Access.Access): Admin.AccessView => partsOf(access, Infinity).next().value!

export interface Visible {
  readonly view: Admin.AccessView
  /** The caller may see everything. */
  readonly isWhole: boolean
  /** It grows with each change of users and roles. */
  readonly revision: number
}

export const visible = (access: Access.Access, caller: Access.Caller): Visible => {
  const { isEnabled, revision, roles, users } = access
  if (!isEnabled || caller === undefined || Access.rightsOf(access, caller).isRoot) {
    return { view: whole(access), isWhole: true, revision }
  }
  const own = {
    users: new Map([...users].filter(([name]) => name === caller)),
    roles: new Map([...roles].filter(([name]) => users.get(caller)?.roles.includes(name)))
  }
  return { view: whole({ ...access, ...own }), isWhole: false, revision }
}

/** Each part is made when the client has received the one before. */
export const parts = (access: Access.Access): Stream.Stream<Admin.AccessView> =>
  Stream.fromIterable(partsOf(access, WireLimits.accessPartBytes), { chunkSize: 1 })

/** What an entry of a list takes besides its name or keys. */
const entryBytes = 16

const byName = <A>(all: ReadonlyMap<string, A>) => [...all].sort(([one], [other]) => one < other ? -1 : 1)

const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"))

function* partsOf(access: Access.Access, bytesMax: number): Generator<Admin.AccessView, undefined> {
  let users: Array<Admin.AccessView["users"][number]> = []
  let roles: Array<Admin.AccessView["roles"][number]> = []
  let bytes = 0
  const takePart = (): Admin.AccessView => {
    const part = new Admin.AccessView({ enabled: access.isEnabled, users, roles })
    users = []
    roles = []
    bytes = 0
    return part
  }
  /** Adds a list, and goes on in a new part each time that one is full. */
  function* add<A>(name: string, list: ReadonlyArray<A>, sizeOf: (entry: A) => number, push: (some: Array<A>) => void) {
    let end = 0
    do {
      if (bytes >= bytesMax) yield takePart()
      const start = end
      while (end < list.length && bytes < bytesMax) bytes += entryBytes + sizeOf(list[end++]!)
      bytes += entryBytes + Buffer.byteLength(name)
      push(list.slice(start, end))
    } while (end < list.length)
  }
  for (const [name, user] of byName(access.users)) {
    const hasPassword = user.hash !== ""
    yield* add(name, user.roles, (role) => Buffer.byteLength(role), (roles) => users.push({ name, roles, hasPassword }))
  }
  for (const [name, permissions] of byName(access.roles)) {
    yield* add(
      name,
      permissions,
      ({ end, key }) => key.length + end.length,
      (some) =>
        roles.push({
          name,
          permissions: some.map(({ end, key, kind }) => ({ kind, key: bytesOf(key), end: bytesOf(end) }))
        })
    )
  }
  yield takePart()
}
