/**
 * SSH between members. Both sides of each connection show a key from `authorized_keys`, which is read again when it changes.
 * A connection of a key that is no longer there ends. Strangers get few key exchanges, since each takes 5 ms.
 */
import { Monotonic } from "@dkv/base"
import type { Transport } from "@dkv/raft"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Clock, Effect } from "effect"
import type { Scope } from "effect"
import * as Socket from "effect/socket/Socket"
import { createHash } from "node:crypto"
import * as Net from "node:net"
import type { Duplex } from "node:stream"
import type { Algorithms, ClientChannel, Connection, ParsedKey, PublicKeyAuthContext } from "ssh2"
import * as AuthorizedKeys from "./AuthorizedKeys.ts"
import * as AuthorizedKeysFile from "./AuthorizedKeysFile.ts"
import * as HostAddresses from "./HostAddresses.ts"
import type { Place } from "./HostPatterns.ts"
import { handshakeMillisMax, keyAttemptsMax, keysCheckMillis } from "../Limits.ts"
import { LoginLimit } from "./LoginLimit.ts"
import * as LogLimit from "../LogLimit.ts"
import { handshakeFailed } from "../tcp/PeerSecurity.ts"
import type { PeerSecurity, Target } from "../tcp/PeerSecurity.ts"
import * as Ssh2 from "./Ssh2.ts"
import * as SshKeys from "./SshKeys.ts"

export interface Options {
  /** Has the key of this member and `authorized_keys`. What is missing is made. */
  readonly directory: string
  /** The type of a new key. Default `rsa`, with 4096 bits. */
  readonly keyType?: SshKeys.KeyType | undefined
}

/** Members log in under this name, and speak within this subsystem. */
const userName = "dkv"
const subsystem = "dkv"

/** Without the slow key exchanges. A stranger could choose one, and the slowest takes 12 ms. */
const algorithms: Algorithms = {
  kex: {
    append: [],
    prepend: [],
    remove: [
      "diffie-hellman-group-exchange-sha256",
      "diffie-hellman-group14-sha256",
      "diffie-hellman-group15-sha512",
      "diffie-hellman-group16-sha512",
      "diffie-hellman-group17-sha512",
      "diffie-hellman-group18-sha512"
    ]
  }
}

interface Open {
  readonly blob: Buffer
  /** Keeps the addresses of names that were known when the connection began, whatever DNS answers later. */
  place: Place
  readonly end: () => void
}

/** `lookup` is for tests. By default, the system resolves host names. */
export const make: (
  options: Options,
  lookup?: HostAddresses.Lookup
) => Effect.Effect<PeerSecurity, Transport.TransportError, Scope.Scope> = Effect
  .fnUntraced(function*({ directory, keyType = "rsa" }, lookup) {
    const ssh = yield* Ssh2.load
    const own = yield* SshKeys.open(directory, keyType)
    const path = SshKeys.authorizedPath(directory)
    const file = yield* AuthorizedKeysFile.open(path)
    const addressesOf = yield* HostAddresses.make(lookup)
    const clock = yield* Clock.Clock
    const uptimeMillis = () => Monotonic.millis(clock)
    const limit = new LoginLimit(uptimeMillis())
    const log = yield* LogLimit.make
    const connections = new Set<Open>()

    const namesOf = Effect.suspend(() => addressesOf(AuthorizedKeys.names(file.keys())))
    const isAllowed = (blob: Uint8Array, place: Place): boolean =>
      AuthorizedKeys.isAllowed(file.keys(), blob, place, clock.currentTimeMillisUnsafe())
    const check = Effect.gen(function*() {
      if (yield* file.check) {
        const names = yield* namesOf
        for (const open of connections) {
          const known = [...open.place.names].filter(([, addresses]) => addresses.length > 0)
          open.place = { ...open.place, names: new Map([...names, ...known]) }
        }
      }
      for (const open of connections) {
        if (!isAllowed(open.blob, open.place)) open.end()
      }
    })
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(keysCheckMillis), check)))

    /** Ends the connection with the scope, or when its key is no longer authorised. */
    const track = (open: Open) =>
      Effect.acquireRelease(
        Effect.sync(() => connections.add(open)),
        () =>
          Effect.sync(() => {
            connections.delete(open)
            open.end()
          })
      )

    return {
      open: Effect.fnUntraced(function*(raw) {
        const address = raw.remoteAddress ?? ""
        const refuse = (reason: string) => log(`Refused an SSH connection from ${address}: ${reason}`)
        yield* Effect.addFinalizer(() => Effect.sync(() => raw.destroySoon()))
        const place = { address, names: yield* namesOf }
        if (AuthorizedKeys.usable(file.keys(), place, clock.currentTimeMillisUnsafe()).length === 0) {
          yield* refuse(`${path} has no key for this address`)
          return yield* handshakeFailed
        }
        const begun = limit.begin(address, uptimeMillis())
        if (begun === undefined) {
          yield* refuse("too many logins have failed")
          return yield* handshakeFailed
        }
        const { blob, refused, stream } = yield* accept(ssh, raw, own.text, (key) => isAllowed(key, place))
        if (refused !== undefined) {
          yield* refuse(`its key ${fingerprint(refused)} is not in ${path}, or only for another address`)
        }
        if (stream === undefined) return yield* handshakeFailed
        limit.succeed(begun, uptimeMillis())
        yield* track({ blob, place, end: () => raw.destroy() })
        return stream
      }),
      dial: Effect.fnUntraced(function*(target) {
        const names = yield* namesOf
        const raw = yield* connect(target)
        const place = { address: raw.remoteAddress ?? "", host: target.host, names }
        const { blob, stream } = yield* login(ssh, raw, own, (key) => isAllowed(key, place), path)
        limit.addMember(place.address, uptimeMillis())
        yield* track({ blob, place, end: () => raw.destroy() })
        return stream
      })
    }
  }, Effect.provide(NodeFileSystem.layer))

/** Whether a key is authorised. */
type Judge = (blob: Uint8Array) => boolean

/** As `ssh-keygen -l` shows it. */
const fingerprint = (blob: Uint8Array): string =>
  `SHA256:${createHash("sha256").update(blob).digest("base64").replace(/=+$/, "")}`

interface Accepted {
  /** Undefined if the connection ended before a member had logged in. */
  readonly stream: Duplex | undefined
  readonly blob: Buffer
  /** The last key that was refused. */
  readonly refused: Buffer | undefined
}

/** The server side of a connection. Set a time limit. */
const accept = (
  ssh: Ssh2.Ssh2,
  raw: Net.Socket,
  hostKey: string,
  judge: Judge
): Effect.Effect<Accepted> =>
  Effect.callback((resume) => {
    let refused: Buffer | undefined
    let blob: Buffer = Buffer.alloc(0)
    const done = (stream?: Duplex) => resume(Effect.succeed({ stream, blob, refused }))
    const authenticate = (context: PublicKeyAuthContext): void => {
      const { blob: signed, hashAlgo, key, signature } = context
      const parsed = judge(key.data) ? ssh.utils.parseKey(key.data) : undefined
      if (parsed === undefined || parsed instanceof Error) {
        refused = key.data
        return context.reject()
      }
      // Without a signature, the client only asks whether the key would do.
      if (signature !== undefined && (signed === undefined || !isSigned(parsed, signed, signature, hashAlgo))) {
        return context.reject()
      }
      if (signature !== undefined) blob = key.data
      context.accept()
    }
    // One server for each connection: it listens nowhere, and its listener gets this connection only.
    const server = new ssh.Server({ hostKeys: [hostKey], algorithms }, (connection: Connection) => {
      let attempts = 0
      const refuseRekey = () => raw.destroy()
      connection.on("error", () => {})
      // Each key exchange costs as much as the first one. Only a member may ask for another.
      connection.on("rekey", refuseRekey)
      connection.on("authentication", (context) => {
        if (++attempts > keyAttemptsMax) return void raw.destroy()
        if (context.method !== "publickey" || context.username !== userName) return context.reject(["publickey"])
        authenticate(context)
      })
      connection.on("ready", () => {
        connection.off("rekey", refuseRekey)
        connection.once("session", (take) => {
          take().once("subsystem", (takeStream, reject, { name }) => {
            if (name !== subsystem) return void reject()
            const stream = takeStream()
            stream.on("error", () => {})
            done(stream)
          })
        })
      })
    })
    raw.once("close", () => done())
    if (raw.destroyed) return done()
    // `ssh2` resumes the socket once it reads. An earlier `resume` would drop the bytes that have arrived.
    server.injectSocket(raw)
  })

const isSigned = (key: ParsedKey, content: Buffer, signature: Buffer, hash: string | undefined): boolean =>
  key.verify(content, signature, hash) === true

const openError = (cause: unknown): Socket.SocketError =>
  new Socket.SocketError({ reason: new Socket.SocketOpenError({ kind: "Unknown", cause }) })

const connect = (target: Target): Effect.Effect<Net.Socket, Socket.SocketError, Scope.Scope> =>
  Effect.flatMap(
    Effect.acquireRelease(
      Effect.sync(() => Net.connect(target)),
      (raw) => Effect.sync(() => raw.destroySoon())
    ),
    (raw) =>
      Effect.callback((resume) => {
        raw.once("connect", () => resume(Effect.succeed(raw)))
        raw.on("error", (cause) => resume(Effect.fail(openError(cause))))
      })
  )

interface LoggedIn {
  readonly stream: ClientChannel
  /** The key of the other side. */
  readonly blob: Buffer
}

/** The client side of a connection. */
const login = (
  ssh: Ssh2.Ssh2,
  raw: Net.Socket,
  own: SshKeys.OwnKey,
  judge: Judge,
  authorizedPath: string
): Effect.Effect<LoggedIn, Socket.SocketError> =>
  Effect.callback((resume) => {
    const client = new ssh.Client()
    let blob: Buffer = Buffer.alloc(0)
    let fault: string | undefined
    const fail = (cause: Error) =>
      resume(Effect.fail(openError(fault === undefined ? cause : new Error(fault, { cause }))))
    client.on("error", (error) => {
      if (error.level === "client-authentication") {
        fault ??= `the other side does not accept the key of this member: add ${own.path}.pub to its authorized_keys`
      } else if (/lost before handshake|ECONNRESET/.test(error.message)) {
        fault ??= "the other side closed the connection before the login: its log has the reason"
      }
      fail(error)
    })
    client.on("close", () => fail(new Error("the connection was closed during the login")))
    client.on("ready", () => {
      client.subsys(subsystem, (error, stream) => {
        if (error !== undefined && error !== null) return fail(error)
        stream.on("error", () => {})
        resume(Effect.succeed({ stream, blob }))
      })
    })
    client.connect({
      sock: raw,
      username: userName,
      privateKey: own.text,
      readyTimeout: handshakeMillisMax,
      algorithms,
      hostVerifier: (key: Buffer, verify: (isValid: boolean) => void) => {
        blob = key
        const isKnown = judge(key)
        if (!isKnown) fault = `its key ${fingerprint(key)} is not in ${authorizedPath}, or only for another address`
        verify(isKnown)
      }
    })
    return Effect.sync(() => client.destroy())
  })
