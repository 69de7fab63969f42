/**
 * The peer port opens and accepts the connections between members. It does the handshake, which is the same for all
 * kinds of connection, and then passes the connection on: raft and bulk lanes to `PeerTransport`, single requests to
 * `Control`. So `Control` works before the member has an id.
 *
 * This file uses Effect's `Socket` and `SocketServer`. The layers supply them (TCP or memory).
 */
import { Context, Deferred, Effect, Exit, Schema, Scope } from "effect"
import type * as Socket from "effect/socket/Socket"
import type * as SocketServer from "effect/socket/SocketServer"
import type { Checksum } from "../wire/Checksum.ts"
import * as Connection from "../wire/Connection.ts"
import { ConnectionError } from "../wire/Connection.ts"
import * as Handshake from "../wire/Handshake.ts"
import type { Hello, Kind, Refused, Versions } from "../wire/Handshake.ts"
import { handshakeMillisMax, unauthenticatedMax } from "../Limits.ts"
import * as LogLimit from "../LogLimit.ts"
import * as TokenCheck from "./TokenCheck.ts"

/**
 * The connection could not be opened, and nothing was sent on it. `Unreachable`: the connection failed, or the peer did
 * not answer in time. `Refused`: the peer refused and gave a reason (`refusal` is undefined if this version does not
 * know it). `NotAPeer`: the program at the address does not speak this protocol.
 */
export class DialError extends Schema.TaggedError<DialError>()("DialError", {
  reason: Schema.Literals(["Unreachable", "Refused", "NotAPeer"]),
  refusal: Schema.UndefinedOr(Schema.String),
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

/** One kind of service on the port. */
export interface Acceptor {
  /** Returns why the connection is refused, or undefined to accept it. */
  readonly admit: (hello: Hello) => Refused | undefined
  /** Uses an accepted connection. When this effect ends, the connection is destroyed. */
  readonly run: (hello: Hello, connection: Connection.Connection) => Effect.Effect<void, ConnectionError>
}

export class PeerPort extends Context.Service<PeerPort, {
  /** The addresses on which this port listens. */
  readonly addresses: ReadonlyArray<string>
  /** Opens a connection and does the handshake. Closing the scope destroys it. */
  readonly dial: (
    address: string,
    hello: Omit<Hello, "versions">
  ) => Effect.Effect<Connection.Connection, DialError, Scope.Scope>
  /**
   * Accepts incoming connections of these kinds until the scope closes. Before and after, they are refused as
   * `NotReady`.
   */
  readonly accept: (kinds: ReadonlyArray<Kind>, acceptor: Acceptor) => Effect.Effect<void, never, Scope.Scope>
  /** Calls `listener` with the hello of each peer that passes TLS and the token, also if it is refused, until the scope closes. */
  readonly onHello?: (listener: (hello: Hello) => void) => Effect.Effect<void, never, Scope.Scope>
  /** The cluster has reached this level. From now on, protocol versions below it are neither offered nor accepted. */
  readonly setLevel?: (level: number) => Effect.Effect<void>
}>()("@dkv/transport/PeerPort") {}

export interface Options {
  readonly addresses: ReadonlyArray<string>
  /** The servers that accept connections for this port. They run until the scope of `make` closes. */
  readonly servers: ReadonlyArray<SocketServer.SocketServer["Service"]>
  /** Why an accepted connection is refused, whatever it is for. Called after its first bytes were read. */
  readonly refusalOf?: ((socket: Socket.Socket) => string | undefined) | undefined
  /** A socket to `address`. It connects when its reader is acquired. */
  readonly dial: (address: string) => Effect.Effect<Socket.Socket, DialError>
  readonly checksum: Checksum
  /** That of the system user. */
  readonly token?: TokenCheck.Token | undefined
  /** Protocol versions to offer, for tests. By default all that this program supports. */
  readonly versions?: Versions
}

export const make = Effect.fnUntraced(function*(
  options: Options
): Effect.fn.Return<PeerPort["Service"], never, Scope.Scope> {
  let versions = options.versions ?? Handshake.versions
  const log = yield* LogLimit.make
  const tokens = options.token && new TokenCheck.TokenCheck(options.token, options.addresses[0] ?? "")
  const acceptors = new Map<Kind, Acceptor>()
  const listeners = new Set<(hello: Hello) => void>()
  const unidentified = new Set<Deferred.Deferred<never, ConnectionError>>()

  const refuse = Effect.fnUntraced(function*(connection: Connection.Connection, hello: Hello, refused: Refused) {
    // The other side logs each refusal, and warns if a usual one lasts.
    if (refused.reason !== "NotReady" && refused.reason !== "WrongMember" && refused.reason !== "NoToken") {
      const level = Handshake.isUsual(refused.reason) ? "Info" : "Warn"
      yield* log(`Refused a ${hello.kind} connection from ${hello.from}: ${refused.reason}, ${refused.message}`, level)
    }
    const code = Handshake.Refusal[refused.reason]
    yield* Handshake.sendAnswer(connection, { code, versions, version: 0, message: refused.message })
    yield* Connection.linger(connection)
  })

  /** Does the handshake. Returns undefined if the peer was refused. */
  const welcome = Effect.fnUntraced(function*(socket: Socket.Socket) {
    const connection = yield* Connection.open(socket, options.checksum)
    const hello = yield* Handshake.receiveHello(connection)
    const untrusted = options.refusalOf?.(socket)
    if (untrusted !== undefined) {
      yield* refuse(connection, hello, { reason: "Untrusted", message: untrusted })
      return undefined
    }
    const version = Handshake.chooseVersion(versions, hello.versions)
    const ofToken = tokens && (yield* tokens.refusalOf(hello))
    if (typeof version === "number" && ofToken === undefined) { for (const listener of listeners) listener(hello) }
    const acceptor = acceptors.get(hello.kind)
    const refused = typeof version !== "number"
      ? version
      : ofToken ?? (acceptor === undefined ? notReady : acceptor.admit(hello))
    if (typeof version !== "number" || acceptor === undefined || refused !== undefined) {
      yield* refuse(connection, hello, refused ?? notReady)
      return undefined
    }
    const message = tokens === undefined ? "" : yield* tokens.answerTo(hello)
    yield* Handshake.sendAnswer(connection, { code: 0, versions, version, message })
    return { acceptor, connection, hello }
  })

  const onConnection = Effect.fnUntraced(function*(socket: Socket.Socket) {
    const evicted = Deferred.makeUnsafe<never, ConnectionError>()
    unidentified.add(evicted)
    const [oldest] = unidentified
    if (unidentified.size > unauthenticatedMax && oldest !== undefined) {
      unidentified.delete(oldest)
      Deferred.doneUnsafe(oldest, Exit.fail(tooMany))
    }
    const welcomed = yield* welcome(socket).pipe(
      Effect.timeoutOrElse({ duration: handshakeMillisMax, orElse: () => Effect.fail(tooSlow) }),
      Effect.raceFirst(Deferred.await(evicted)),
      Effect.ensuring(Effect.sync(() => unidentified.delete(evicted))),
      Effect.tapError((error) =>
        error.reason === "Closed"
          ? Effect.void
          : log(`Closed a connection on the peer port: the other side ${error.message}`)
      ),
      Effect.orElseSucceed(() => undefined)
    )
    if (welcomed === undefined) return
    const { acceptor, connection, hello } = welcomed
    yield* acceptor.run(hello, connection).pipe(
      Effect.catch((error) =>
        error.reason === "Closed"
          ? Effect.void
          : log(`Closed the ${hello.kind} connection from member ${hello.from}: it ${error.message}`)
      )
    )
  }, Effect.scoped)

  for (const server of options.servers) {
    yield* Effect.forkScoped(
      Effect.catch(server.run(onConnection), (error) => Effect.logError("The peer port has stopped listening", error))
    )
  }

  const dial: PeerPort["Service"]["dial"] = Effect.fnUntraced(function*(address, hello) {
    const greet = Effect.gen(function*() {
      const ofToken = tokens === undefined ? {} : yield* tokens.forHello(address)
      const socket = yield* options.dial(address)
      const connection = yield* Connection.open(socket, options.checksum)
      return { answer: yield* Handshake.greet(connection, { ...hello, ...ofToken, versions }), connection, ofToken }
    })
    const answer = tokens === undefined ? greet : Effect.gen(function*() {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const first = yield* Scope.provide(greet, scope)
      if (first.answer.code !== Handshake.Refusal.NoToken) return first
      tokens.noteRefusal(address, first.answer)
      return yield* Effect.andThen(Scope.close(scope, Exit.void), greet)
    })
    const dialled = yield* answer.pipe(
      Effect.catchTag("ConnectionError", (error) =>
        Effect.fail(
          new DialError({
            reason: error.reason === "Protocol" ? "NotAPeer" : "Unreachable",
            refusal: undefined,
            message: `${address}: ${error.reason === "Protocol" ? "the program there " : ""}${error.message}`,
            cause: error
          })
        )),
      Effect.timeoutOrElse({
        duration: handshakeMillisMax,
        orElse: () =>
          Effect.fail(
            new DialError({
              reason: "Unreachable",
              refusal: undefined,
              message: `${address}: no answer within ${handshakeMillisMax} ms`
            })
          )
      })
    )
    const { code } = dialled.answer
    const isOfOtherUser = code === 0
      ? tokens !== undefined && !(yield* tokens.trusts(address, dialled.ofToken, dialled.answer))
      : code === Handshake.Refusal.NoToken
    if (isOfOtherUser) {
      return yield* new DialError({
        reason: "Refused",
        refusal: "NoToken",
        message: `${address}: the member there has the token of another system user, or none: ${TokenCheck.advice}`
      })
    }
    if (code !== 0) {
      const refusal = Handshake.refusalOf(code)
      return yield* new DialError({
        reason: "Refused",
        refusal,
        message: `${address}: refused as ${refusal ?? `code ${code}`}, ${Handshake.explanationOf(dialled.answer)}`
      })
    }
    return dialled.connection
  })

  return PeerPort.of({
    addresses: options.addresses,
    dial,
    onHello: (listener) =>
      Effect.asVoid(
        Effect.acquireRelease(
          Effect.sync(() => listeners.add(listener)),
          () => Effect.sync(() => listeners.delete(listener))
        )
      ),
    setLevel: (level) =>
      Effect.sync(() => {
        if (level > versions.min) versions = { min: level, max: Math.max(level, versions.max) }
      }),
    accept: (kinds, acceptor) =>
      Effect.acquireRelease(
        Effect.sync(() => {
          for (const kind of kinds) acceptors.set(kind, acceptor)
        }),
        () =>
          Effect.sync(() => {
            for (const kind of kinds) if (acceptors.get(kind) === acceptor) acceptors.delete(kind)
          })
      )
  })
})

const notReady: Refused = { reason: "NotReady", message: "this member does not serve this kind of connection now" }

const tooSlow = new ConnectionError({
  reason: "Silent",
  message: `did not finish its handshake within ${handshakeMillisMax} ms`
})

const tooMany = new ConnectionError({
  reason: "Silent",
  message: `was the oldest of more than ${unauthenticatedMax} connections without a finished handshake`
})
