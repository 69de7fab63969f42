/**
 * The secret of a system user, in a file that only this user can read. The port of `serve` admits only those who have it. The model
 * is Erlang's cookie ("Distributed Erlang", section "Security").
 *
 * A program never sends the token by itself, because another user may listen on the port that it dials. It sends a proof: an HMAC
 * (RFC 2104) of that port and of a challenge that the member has chosen at its start. So a proof opens no other port, and no later
 * member on the same port.
 */
// @effect-diagnostics processEnv:off processEnvInEffect:off asyncFunction:off
import { Config, Effect } from "effect"
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto"
import * as Fs from "node:fs/promises"
import * as Os from "node:os"
import * as Path from "node:path"
import * as FileModes from "./FileModes.ts"
import { TlsError } from "./TlsError.ts"

export const variable = "DKV_TOKEN_FILE"

const challengeBytes = 16

/**
 * What a proof is for. `client` and `peer` admit the side that dials, and `answer` shows that side who listens. `link` is in the
 * link to the console. It has no challenge, so that an open page outlasts a restart.
 */
export type Purpose = "client" | "peer" | "answer" | "link"

/** A program such as `dkvctl` has the variables of its `.env` only in its `ConfigProvider`. */
export const givenPath: Effect.Effect<string> = Effect.map(
  Effect.orElseSucceed(Config.String(variable), () => ""),
  (configured) => (process.env[variable] ?? configured).trim()
)

const pathOfFile: Effect.Effect<string, TlsError> = Effect.flatMap(givenPath, (given) =>
  Effect.try({
    try: () => Path.resolve((given || "~/.dkv/token").replace(/^~(?=[\\/])/, () => Os.homedir())),
    catch: (cause) => new TlsError({ message: `this user has no home directory for its token: set ${variable}`, cause })
  }))

export interface UserToken {
  /** 64 hexadecimal digits. */
  readonly text: string
  /** Undefined for a token that is only in memory. */
  readonly path: string | undefined
}

export const random = (): UserToken => ({ text: randomBytes(32).toString("hex"), path: undefined })

/** Fails if this user has no token. */
export const read: Effect.Effect<UserToken, TlsError> = Effect.gen(function*() {
  const path = yield* pathOfFile
  const text = (yield* onFile(path, "read", () => Fs.readFile(path, "utf8"))).trim().toLowerCase()
  if (/^[\da-f]{64}$/.test(text)) return { text, path }
  return yield* new TlsError({
    message: `${path} has no token of 64 hexadecimal digits: remove the file, and the next start makes a new one`
  })
})

/** Makes the file if it is missing, also while other processes do. Fails with the cause if it cannot. */
export const create: Effect.Effect<void, TlsError> = Effect.flatMap(
  pathOfFile,
  (path) =>
    onFile(path, "created", async () => {
      if (await Fs.access(path).then(() => true, () => false)) return
      await Fs.mkdir(Path.dirname(path), { recursive: true, mode: 0o700 })
      const draft = `${path}.${randomBytes(8).toString("hex")}`
      await Fs.writeFile(draft, `${random().text}\n`, { mode: 0o600, flush: true })
      // Unlike a rename, a link does not replace the file that another process has made meanwhile.
      await Fs.link(draft, path).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "EEXIST") throw error
      }).finally(() => Fs.rm(draft))
    })
)

/** For a port that is to demand the token. Fails if other users know it, or could have chosen it. */
export const readPrivate: Effect.Effect<UserToken, TlsError> = Effect.gen(function*() {
  const token = yield* read
  const path = token.path!
  const { mode, uid } = yield* onFile(path, "read", () => Fs.stat(path))
  // Windows has neither these modes nor these ids.
  const user = process.getuid?.()
  if (user === undefined || ((mode & 0o007) === 0 && (uid === user || uid === 0))) return token
  const cause = uid === user || uid === 0 ? FileModes.causeOf(path, mode) : `it belongs to user ${uid}: run chown on it`
  return yield* new TlsError({
    message: `other users of this machine can read or change the token ${path}, because ${cause}. ` +
      "If they may have done so, remove the file, and the next start makes a new one"
  })
})

export const newChallenge = (): Uint8Array => randomBytes(challengeBytes)

export const proofOf = (
  { text }: UserToken,
  purpose: Purpose,
  port: number,
  challenge: Uint8Array = new Uint8Array(0)
): Buffer => createHmac("sha256", text).update(`${purpose} ${port} `).update(challenge).digest()

/** Compares in constant time. */
export const isSame = (shown: Uint8Array, wanted: Uint8Array): boolean =>
  shown.length === wanted.length && timingSafeEqual(shown, wanted)

const onFile = <A>(path: string, deed: string, use: () => Promise<A>): Effect.Effect<A, TlsError> =>
  Effect.tryPromise({
    try: use,
    catch: (cause) =>
      new TlsError({ message: `the token ${path} cannot be ${deed} (${(cause as NodeJS.ErrnoException).code})`, cause })
  })
