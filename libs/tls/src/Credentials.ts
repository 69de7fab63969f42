/**
 * The certificate of one side of a connection, and the authorities that it trusts for the other side. They come from files,
 * which are read again when they change. A change that cannot be used is reported, and the files before it stay in use.
 */
import * as Printable from "@dkv/base/Printable"
import { Clock, Effect, FileSystem, Option, Result } from "effect"
import type { Scope } from "effect"
import * as Tls from "node:tls"
import type { Use } from "./Certificate.ts"
import * as Chain from "./Chain.ts"
import * as CipherSuites from "./CipherSuites.ts"
import * as Expiry from "./Expiry.ts"
import * as Fault from "./Fault.ts"
import * as FileModes from "./FileModes.ts"
import * as Limits from "./Limits.ts"
import * as ListBeside from "./ListBeside.ts"
import * as ListReader from "./ListReader.ts"
import type { Files, Material } from "./Material.ts"
import * as PemFile from "./PemFile.ts"
import * as Suitability from "./Suitability.ts"
import { TlsError } from "./TlsError.ts"

export type { Files, Material }

export interface Credentials {
  readonly current: () => Material
  /** Calls `use` after each change until the scope closes. */
  readonly onChange: (use: (material: Material) => void) => Effect.Effect<void, never, Scope.Scope>
}

const names = {
  certFile: "the certificate",
  keyFile: "the key",
  trustedCaFile: "the CA file",
  crlFile: "the list of revoked certificates"
}
type Key = keyof typeof names
const keys = Object.keys(names) as ReadonlyArray<Key>

/**
 * Reads the files. They are checked for changes until the scope closes. `use` is what this side needs its certificate for;
 * new files that do not serve it are not used. `both` means that the authorities in the CA file also certify this side.
 */
export const make: (
  files: Files,
  use?: Use
) => Effect.Effect<Credentials, TlsError, FileSystem.FileSystem | Scope.Scope> = Effect.fnUntraced(function*(
  given,
  use
) {
  const fileSystem = yield* FileSystem.FileSystem
  /** A list that was found once stays among them. So its removal lets no revoked certificate in. */
  let files = yield* ListBeside.add(fileSystem, given)
  const listeners = new Set<(material: Material) => void>()
  let state = yield* stateOf(fileSystem, files)
  let material = yield* read(files)
  const expiry = new Expiry.Expiry()
  /** No defect may end the checks: a later change may revoke a certificate. */
  const logged = Effect.catchCause((cause) => Effect.logError(`${pathsOf(files)} cannot be used completely`, cause))
  /** `Expiry` warns of the end of a certificate. */
  const warn = Effect.gen(function*() {
    yield* expiry.warn(certificatesOf(files, material))
    if (use === undefined) return
    for (
      const { isSure, kind, message } of Suitability.problemsOf(files, material, use, yield* Clock.currentTimeMillis)
    ) {
      if (isSure && kind !== "time") yield* Effect.logWarning(message)
    }
    for (const message of Suitability.risksOf(files, material, use)) yield* Effect.logWarning(message)
  })
  yield* logged(warn)
  const change = Effect.fnUntraced(function*(next: Material) {
    material = next
    for (const use of listeners) yield* logged(Effect.sync(() => use(next)))
  })
  /** How many checks in a row have found each reason. */
  let faults = new Map<string, number>()
  const check = Effect.gen(function*() {
    yield* expiry.warn(certificatesOf(files, material))
    files = yield* ListBeside.add(fileSystem, files)
    const present = yield* stateOf(fileSystem, files)
    if (present === state) {
      faults = new Map()
      return
    }
    const found = yield* load(fileSystem, files)
    const reasons = found.material === undefined
      ? found.faults
      : use === undefined
      ? []
      : Suitability.worse(files, material, found.material, use, yield* Clock.currentTimeMillis)
    if (found.material !== undefined && reasons.length === 0) {
      faults = new Map()
      state = present
      yield* Effect.logInfo(`${pathsOf(files)} were read again`)
      yield* change(found.material)
      return yield* warn
    }
    faults = new Map(reasons.map(({ message }) => [message, (faults.get(message) ?? 0) + 1]))
    for (const [message, count] of faults) {
      if (count === Limits.faultyChecks) yield* Effect.logWarning(`${message}. The files from before stay in use`)
    }
    // Revoked certificates are refused even while other files cannot be used.
    const lists = readLists(files, found.lists, material.trusted)
    if (found.lists.length === 0 || Result.isFailure(lists)) return
    const revoked = lists.success
    if (isSameLists(revoked, material.revoked)) return
    yield* Effect.logInfo(`${files.crlFile} was read again`)
    yield* change({ ...material, revoked })
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(Limits.checkMillis), logged(check))))
  return {
    current: () => material,
    onChange: (use) =>
      Effect.acquireRelease(
        Effect.sync(() => listeners.add(use)),
        () => Effect.sync(() => listeners.delete(use))
      )
  }
})

const pathsOf = (files: Files): string => keys.flatMap((key) => files[key] === undefined ? [] : [files[key]]).join(", ")

/** Differs after every change. A missing file is a state of its own. */
const stateOf = (fileSystem: FileSystem.FileSystem, files: Files): Effect.Effect<string> =>
  Effect.map(
    Effect.forEach(keys, (key) =>
      files[key] === undefined
        ? Effect.succeed("")
        : fileSystem.stat(files[key]).pipe(
          Effect.map(({ ino, mtime, size }) =>
            [Option.getOrUndefined(ino), Option.getOrUndefined(mtime)?.getTime(), size].join("-")
          ),
          Effect.orElseSucceed(() => "missing")
        )),
    (parts) => parts.join(" ")
  )

/** What messages call a file. */
const nameOf = (files: Files, key: Key): string => `${names[key]} "${files[key]}"`

const contentOf = Effect.fnUntraced(function*(fileSystem: FileSystem.FileSystem, files: Files, key: Key) {
  const path = files[key]
  if (path === undefined) return undefined
  const name = nameOf(files, key)
  // The error of the file system would repeat the key.
  if (Printable.withoutKeys(path) !== path) {
    return yield* new TlsError({
      message: `${Printable.withoutKeys(name)} cannot be read: save it, and name that file`
    })
  }
  const unreadable = (cause: unknown) =>
    new TlsError({ message: `${name} cannot be read: name an existing file that this user may read`, cause })
  const { size } = yield* Effect.mapError(fileSystem.stat(path), unreadable)
  if (size > Limits.fileBytesMax) {
    return yield* new TlsError({ message: `${name} has more than ${Limits.fileBytesMax / 1024 / 1024} MiB` })
  }
  const mode = key === "keyFile"
    ? yield* Effect.mapError(FileModes.ifReadByAll(fileSystem, path), unreadable)
    : undefined
  if (mode !== undefined) {
    const message = `every user of this machine can read ${name}, because ${FileModes.causeOf(path, mode)}`
    return yield* new TlsError({ message })
  }
  return { bytes: yield* Effect.mapError(fileSystem.readFile(path), unreadable), name, path }
})

/** Reads the files once. The message of the error has every reason. */
export const read: (
  files: Files
) => Effect.Effect<Material, TlsError, FileSystem.FileSystem> = Effect.fnUntraced(function*(files) {
  const { faults, material } = yield* load(yield* FileSystem.FileSystem, files)
  if (material !== undefined) return material
  const [first] = faults
  return yield* faults.length === 1
    ? first!
    : new TlsError({ message: faults.map(({ message }) => message).join(". "), cause: first?.cause })
})

interface Loaded {
  /** Undefined if there is a fault. */
  readonly material: Material | undefined
  readonly faults: ReadonlyArray<TlsError>
  /** Those of revoked certificates, in DER. */
  readonly lists: ReadonlyArray<Uint8Array>
}

const load = Effect.fnUntraced(function*(fileSystem: FileSystem.FileSystem, files: Files): Effect.fn.Return<Loaded> {
  const faults: Array<TlsError> = []
  const valueOf = <A>(result: Result.Result<A, TlsError>): A | undefined => {
    if (Result.isSuccess(result)) return result.success
    faults.push(result.failure)
    return undefined
  }
  const parsed = Effect.fnUntraced(
    function*<A>(key: Key, parse: (content: PemFile.Content) => Result.Result<A, TlsError>) {
      const content = valueOf(yield* Effect.result(contentOf(fileSystem, files, key)))
      return content === undefined ? undefined : valueOf(parse(content))
    }
  )
  const key = yield* parsed("keyFile", PemFile.privateKey)
  const own = (yield* parsed("certFile", (content) => PemFile.chain(content, key))) ?? []
  const trusted = (yield* parsed("trustedCaFile", PemFile.certificates)) ?? []
  const lists = (yield* parsed("crlFile", PemFile.revocationLists)) ?? []
  if (own[0] !== undefined && key !== undefined && !own[0].checkPrivateKey(key)) {
    faults.push(
      new TlsError({
        message: `${nameOf(files, "keyFile")} does not belong to ${nameOf(files, "certFile")}: ` +
          "use the key with which the certificate was made"
      })
    )
  }
  const { allowedNames } = files
  if (allowedNames?.length === 0) {
    faults.push(
      new TlsError({ message: "allowedNames is empty, so no certificate would do: add names, or leave it out" })
    )
  }
  const isTrustKnown = files.trustedCaFile === undefined || trusted.length > 0
  const revoked = isTrustKnown ? valueOf(readLists(files, lists, trusted)) ?? [] : []
  const ciphers = files.cipherSuites && valueOf(CipherSuites.toCiphers(files.cipherSuites))
  if (faults.length > 0) return { material: undefined, faults, lists }
  const material: Material = {
    ...ciphers !== undefined && { ciphers },
    ...own.length === 0 ? {} : { cert: own.join("") },
    ...key === undefined ? {} : { key: key.export({ type: "pkcs8", format: "pem" }) as string },
    ...trusted.length === 0 ? {} : { ca: trusted.join("") },
    ...allowedNames !== undefined && { allowedNames },
    own,
    trusted,
    revoked
  }
  // OpenSSL refuses some certificates that it can read.
  const refusal = yield* Effect.flip(Effect.try({
    try: () => Tls.createSecureContext({ ...secretsOf(material), ca: material.ca ?? [] }),
    catch: (cause) => {
      const name = nameOf(files, own.length > 0 ? "certFile" : "trustedCaFile")
      return new TlsError({ message: Fault.ofOwn(name, cause), cause })
    }
  })).pipe(Effect.option)
  return Option.match(refusal, {
    onNone: () => ({ material, faults, lists }),
    onSome: (fault) => ({ material: undefined, faults: [fault], lists })
  })
})

const readLists = (files: Files, lists: ReadonlyArray<Uint8Array>, trusted: Material["trusted"]) =>
  ListReader.read(lists, trusted, nameOf(files, "crlFile"))

const isSameLists = (one: Material["revoked"], other: Material["revoked"]): boolean =>
  one.length === other.length &&
  one.every(({ authority, serials }, at) =>
    authority === other[at]!.authority && serials.size === other[at]!.serials.size &&
    serials.isSubsetOf(other[at]!.serials)
  )

/** What both sides of a connection give to `createSecureContext`. */
export const secretsOf = ({ ca, cert, ciphers, key, trusted }: Material): Tls.SecureContextOptions => ({
  // Only where it is needed: OpenSSL then stops at the first trusted authority, and skips the limits of a root above it.
  ...Chain.intermediateAnchors(trusted).length > 0 && { allowPartialTrustChain: true },
  ...ca !== undefined && { ca },
  ...cert !== undefined && { cert },
  ...ciphers !== undefined && { ciphers },
  ...key !== undefined && { key }
})

const certificatesOf = (files: Files, { own, trusted }: Material): ReadonlyArray<Expiry.Watched> => [
  ...own.map((certificate) => ({ certificate, path: files.certFile! })),
  ...trusted.map((certificate) => ({ certificate, path: files.trustedCaFile! }))
]
