/**
 * Variables that look like those of dkv, and that are no settings. With a mistyped one, a program would run with a default that the
 * user does not want: without TLS, without backups, or on other data. Scripts also have variables of their own, such as `DKV_VERSION`.
 */
import { isOfDkv } from "./DotEnv.ts"
import type { Variable } from "./Environment.ts"
import { nearest } from "./Nearest.ts"

export interface Findings {
  /** For the first variable that seems to mean a setting. The program must not go on. */
  readonly refusal: string | undefined
  /** For the others. */
  readonly warnings: ReadonlyArray<string>
}

/** The token of a system user has no flag, and each reader may use it. */
export const ofAll: ReadonlyArray<string> = ["DKV_TOKEN_FILE"]

/** The programs and parts of dkv. Each has its own prefix, and they often share one environment. */
export type Reader = "member" | "runner" | "client"

/**
 * Checks the variables that have the prefix of `reader`. `known` are the real names. `isGiven` tells whether the setting of a name has a
 * value anyway, as from a flag.
 */
export const check = (
  variables: ReadonlyMap<string, Variable>,
  reader: Reader,
  known: ReadonlyArray<string>,
  isGiven: (name: string) => boolean = (name) => variables.has(name)
): Findings => {
  const refusals: Array<string> = []
  const warnings: Array<string> = []
  for (const [name, variable] of variables) {
    if (
      readerOf(name) !== reader || known.includes(name) || ofAll.includes(name) ||
      isFromKubernetes(name, variable.value)
    ) continue
    const meant = synonymOf(name, reader, known, isGiven) ?? meantBy(name, reader, known)
    if (name.startsWith("\ufeff")) refusals.push(withMark(name))
    else if (isAboutSecurity(name) || (meant !== undefined && !isGiven(meant))) {
      refusals.push(refusalOf(name, variable, meant))
    } else warnings.push(`${subjectOf(name, variable)} has no effect`)
  }
  return { refusal: refusals[0], warnings }
}

const withMark = (name: string): string =>
  `the variable ${
    name.slice(1)
  } has no effect, because its file begins with a byte-order mark, which Node has taken for ` +
  "a part of the name: save the file as UTF-8 without that mark"

export const subjectOf = (name: string, { file }: Variable): string =>
  `the variable ${name}${file === "" ? "" : ` in ${file}`}`

export const refusalOf = (name: string, variable: Variable, meant: string | undefined): string =>
  `${subjectOf(name, variable)} is unknown, and would have no effect: ${
    meant === undefined ? "docs/reference/security.md has the settings for security." : `did you mean ${meant}?`
  } If it is your own, rename it`

/** Upper case, without separators, and without what a loader of `.env` files has left before the name, such as `set `. */
const lettersOf = (name: string): string => name.replace(/^.*[\s:]/s, "").toUpperCase().replaceAll(/[^A-Z\d]/g, "")

const prefixes: Readonly<Record<Reader, RegExp>> = { client: /^...C[TL]{2}/, runner: /^...ACTORS?/, member: /^.../ }

const readerOf = (name: string): Reader | undefined =>
  isOfDkv(lettersOf(name))
    ? (["client", "runner", "member"] as const).find((reader) => prefixes[reader].test(lettersOf(name)))
    : undefined

/** The prefix does not count for the length, or else `DKV_HOME` would be near `DKV_NAME`. */
const meantBy = (name: string, reader: Reader, known: ReadonlyArray<string>): string | undefined => {
  const own = known.filter((each) => readerOf(each) === reader)
  const endOf = (each: string): string => lettersOf(each).replace(prefixes[reader], "")
  const found = nearest(endOf(name), own.map(endOf), 2)
  return own.find((each) => endOf(each) === found) ?? own.find((each) => hasSameWords(each, name))
}

/** What other programs call the settings that choose the data. The last names of a row replace the first one. */
const synonyms: ReadonlyArray<readonly [Reader, pattern: RegExp, ...settings: Array<string>]> = [
  ["member", /^(?:DATA|(?:DATA|DB|STORAGE|STORE)(?:DIR|DIRECTORY|FOLDER|PATH))$/, "DKV_DATA_DIR"],
  ["member", /^BACKUPS?(?:|EVERY|FREQUENCY|PERIOD|SCHEDULE|CRON)$/, "DKV_BACKUP_INTERVAL"],
  ["member", /^BACKUPS?(?:FOLDER|PATH|LOCATION)$/, "DKV_BACKUP_DIR"],
  [
    "member",
    /^(?:(?:BACKUPS?|S3|BACKUPS?S3)(?:BUCKET|URI|URL)|BACKUPS?(?:S3|TO|TARGET|DEST|DESTINATION)|BUCKET|REPLICAURL)$/,
    "DKV_BACKUP_URL"
  ],
  ["member", /^(?:BACKUPS?(?:S3|AWS)?|S3)ENDPOINT(?:URL)?$/, "DKV_BACKUP_ENDPOINT"],
  ["member", /^BACKUPS?(?:SECRET|PASSWORD|PASSPHRASE|ENCRYPTIONKEY)$/, "DKV_BACKUP_KEY", "DKV_BACKUP_KEY_FILE"],
  ["member", /^BACKUPS?(?:RETENTION|RETAIN|KEEP|TTL|MAXAGE)(?:DAYS)?$/, "DKV_BACKUP_WINDOW"],
  ["member", /^(?:INITIAL|CLUSTER)*(?:PEERS|MEMBERS|NODES|SEEDS)$/, "DKV_INITIAL_CLUSTER", "DKV_JOIN"],
  ["member", /^JOIN(?:ADDR|ADDRESS|URL|CLUSTER)$/, "DKV_JOIN", "DKV_INITIAL_CLUSTER"],
  ["client", /^(?:HOST|ADDR|ADDRESS|URL|SERVER)S?$/, "DKVCTL_ENDPOINT"]
]

/** Undefined if the setting has a value. A script may then have made its flag from this variable. */
const synonymOf = (
  name: string,
  reader: Reader,
  known: ReadonlyArray<string>,
  isGiven: (name: string) => boolean
): string | undefined => {
  const end = lettersOf(name).replace(prefixes[reader], "")
  const [, , ...settings] = synonyms.find(([of, pattern]) => of === reader && pattern.test(end)) ?? []
  return settings.some(isGiven) ? undefined : settings.find((setting) => known.includes(setting))
}

/** In any order, and in short or in full: `DKV_DIR_DATA` and `DKV_DATA_DIRECTORY` have the words of `DKV_DATA_DIR`. */
const hasSameWords = (one: string, other: string): boolean => {
  const ours = wordsOf(one)
  const theirs = wordsOf(other)
  return ours.length === theirs.length &&
    ours.every((word, at) => word.startsWith(theirs[at]!) || theirs[at]!.startsWith(word))
}

const wordsOf = (name: string): ReadonlyArray<string> => (name.toUpperCase().match(/[A-Z\d]+/g) ?? []).toSorted()

/** Other programs have many names for these settings, such as `TLS_CERT` and `CA_FILE`. */
export const isAboutSecurity = (name: string): boolean =>
  /(?<![a-z])(?:(?:ca)?cert[a-z]*|m?tls|ssl|ssh|ca|crls?|auth|keyring|secure|encrypt[a-z]*|root_password)(?![a-z])/i
    .test(name)

/**
 * For a service named `dkv`, Kubernetes sets `DKV_SERVICE_HOST`, `DKV_PORT=tcp://…`, `DKV_PORT_3000_TCP_ADDR` and
 * others in every container.
 */
export const isFromKubernetes = (name: string, value: string): boolean =>
  /_SERVICE_(?:HOST|PORT)(?:_|$)/.test(name) || /_PORT_\d+_(?:TCP|UDP|SCTP)(?:_|$)/.test(name) ||
  (name.endsWith("_PORT") && /^(?:tcp|udp|sctp):\/\//.test(value))
