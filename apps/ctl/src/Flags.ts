/** The flags of all commands. Each can also be set as a `DKVCTL_*` variable. */
import { PathSetting } from "@dkv/cli"
import { Config, Effect, Option } from "effect"
import { Flag } from "effect/cli"
import * as Params from "./Params.ts"
import { applicationEndpoint, defaultEndpoint, defaultTimeout, formats } from "./Settings.ts"
import type { Typed } from "./Settings.ts"

const names = [
  "endpoint",
  "certs-dir",
  "cert",
  "key",
  "cacert",
  "crl-file",
  "user",
  "password",
  "login-token",
  "write-out",
  "timeout"
] as const
type Name = (typeof names)[number]

const variableOf = (name: Name): string => `DKVCTL_${name.toUpperCase().replaceAll("-", "_")}`

export const variables: ReadonlyArray<string> = names.map(variableOf)

export const gossipVariables = {
  endpoint: "DKVCTL_GOSSIP_ENDPOINT",
  rootKey: "DKVCTL_GOSSIP_ROOT_KEY",
  as: "DKVCTL_GOSSIP_AS"
} as const

export const actorsPrefixVariable = "DKVCTL_ACTORS_PREFIX"

/** The password of `mirror --from-user`. */
export const fromPasswordVariable = "DKVCTL_FROM_PASSWORD"

/** The variables that the programs below `lock`, `elect` and `watch` get. They are no settings. */
export const programVariables = [
  "DKVCTL_NAME",
  "DKVCTL_RUNS",
  "DKVCTL_TOKEN",
  "DKVCTL_WATCH_CHANGE",
  "DKVCTL_WATCH_KEY",
  "DKVCTL_WATCH_REVISION",
  "DKVCTL_WATCH_VALUE"
] as const

const described = (name: Name, metavar: string, description: string): Flag.Flag<string> =>
  Params.text(name, metavar, `${description} [$${variableOf(name)}]`)

/** The text of a flag or of its variable, and which of them it came from. */
const typed = (name: Name, text: Flag.Flag<string>): Flag.Flag<Option.Option<Typed>> =>
  text.pipe(
    Flag.map((text): Typed => ({ text, from: `--${name}` })),
    Flag.withFallbackConfig(
      Config.map(Config.String(variableOf(name)), (text): Typed => ({ text, from: variableOf(name) }))
    ),
    Flag.optional
  )

/** The same for a path, which is expanded. */
const path = (name: Name, metavar: string, description: string): Flag.Flag<Option.Option<Typed>> =>
  Flag.mapEffect(
    typed(name, described(name, metavar, description)),
    (given) => Effect.transposeOption(Option.map(given, expanded))
  )

const expanded = (given: Typed) =>
  Effect.map(PathSetting.resolve("dkvctl", given), (text): Typed => ({ ...given, text }))

const file = (name: Name, description: string) => path(name, "FILE", description)

export const shared = {
  endpoint: typed(
    "endpoint",
    described(
      "endpoint",
      "HOST:PORT",
      `Client address of any member; repeat it, or separate by commas, to try several (default: ${defaultEndpoint}; ` +
        `for status, actors, workflows and schedules, then an application at ${applicationEndpoint}; ` +
        `for gossip a control address, default: $${gossipVariables.endpoint} or 127.0.0.1:9022)`
    ).pipe(Flag.withAlias("endpoints"), Flag.atLeast(1), Flag.map((texts) => texts.join(",")))
  ),
  certsDir: path(
    "certs-dir",
    "DIRECTORY",
    "Certificates of this user from `dkvctl cert create`, in place of the single files"
  ),
  cert: file("cert", "Client certificate"),
  key: file("key", "Key of that certificate"),
  cacert: file("cacert", "CA that certifies the members"),
  crlFile: file("crl-file", "Revoked certificates of members"),
  user: typed(
    "user",
    described("user", "NAME[:PASSWORD]", "Log in as this user; asks for the password if it is missing")
  ),
  password: typed(
    "password",
    described("password", "TEXT", "Password of --user; others may see it in the list of processes")
  ),
  loginToken: typed("login-token", described("login-token", "TOKEN", "Log in with a token of dkvctl login")),
  plainLogin: Params.toggle(
    "plain-login",
    "Log in at other machines without TLS, too: anyone on the network path can read the password"
  ),
  writeOut: typed(
    "write-out",
    described("write-out", formats.join("|"), "How to print the answer (default: simple)").pipe(Flag.withAlias("w"))
  ),
  timeout: typed(
    "timeout",
    described(
      "timeout",
      "TIME",
      `Keep trying for this time: 500ms, 5s, 1m (default: ${defaultTimeout}, but fail at once if nothing listens)`
    )
  )
}
