/** `dkv gossip control`: the commands of `dkvctl gossip` with the names and flags of kvgossip. */
import { Connection, flags, Grants, KeyPairs, Params, Values } from "@dkv/ctl/gossip"
import { Effect, Option, Struct } from "effect"
import { Command, Flag } from "effect/cli"
import { group, path } from "./Group.ts"

const { dryRun, help, optional, text, textOr, toggle, watch } = Params

const control = Command.make("control").pipe(Command.withSharedFlags({
  as: path("private", "Private key, which is read only to sign", "entity.pem"),
  service: textOr("service", "HOST:PORT", "Control addresses, separated by commas", Connection.defaultEndpoint),
  ...Struct.pick(flags, ["certsDir", "cacert", "crlFile", "user", "password", "loginToken", "timeout", "writeOut"])
}))

const connected = <Given, E, R>(
  use: (to: Connection.Connection, given: Given, as: string) => Effect.Effect<void, E, R>
) =>
  Effect.fnUntraced(function*(given: Given) {
    const { as, service, ...shared } = yield* control
    const endpoint = Option.some({ text: service, from: "--service" })
    const settings = { ...shared, endpoint, cert: Option.none(), key: Option.none() }
    yield* Connection.run(settings, (yield* group).root, (to) => use(to, given, as))
  })

const key = text("key", "KEY", "The key, such as /app/color")

const newgrant = Command.make("newgrant", {
  holder: path("target", "Public key of the holder", "target_pub.pem"),
  pattern: text("grantpattern", "PATTERN", "The keys that the holder may write, in quotes: '/app/**'"),
  mayPassOn: toggle("subgrant", "The holder may pass the grant on")
}, connected((to, { pattern, ...given }, as) => Grants.issue(to, { ...given, as, patterns: [pattern] }))).pipe(
  help("Issue a grant")
)

const setkey = Command.make(
  "setkey",
  { key, file: text("value", "FILE", "File with the value; - is the input") },
  connected((to, { file, key }, as) =>
    Effect.flatMap(Values.fromFile(file), (value) => Values.write(to, { as, key, value }))
  )
).pipe(help("Sign and write a value"))

const getkey = Command.make("getkey", { key }, connected((to, { key }) => Values.get(to, key))).pipe(
  help("Verify a value, and print its exact bytes", "Exit code 3 if there is none.")
)

const watchkey = Command.make("watchkey", { key }, connected((to, { key }) => Values.watch(to, key, true))).pipe(
  help("Print the states of a key", "They are PUT, DELETE, UNSET, and DIRTY while a new version is fetched.")
)

const listkeys = Command.make("listkeys", {
  filters: Flag.atLeast(
    text("filter", "PATTERN", "Repeat it: the last one that matches decides; ! in front excludes"),
    0
  ),
  limit: textOr("maxkeys", "COUNT", "At most so many keys; 0 is all", "0"),
  watch
}, connected(Values.list)).pipe(help("List keys with the hashes of their values"))

const publicBeside = (privateFile: string) => {
  const usual = KeyPairs.pathsOf(privateFile).public
  return Effect.findFirst([usual, usual.replace(/_key\.pem$/, "_pub.pem")], KeyPairs.exists)
}

const listgrants = Command.make(
  "listgrants",
  { you: optional("public", "FILE", "Your public key (default: NAME_key.pem or NAME_pub.pem for --private NAME.pem)") },
  connected((to, { you }, as) =>
    Effect.flatMap(publicBeside(as), (beside) => Grants.list(to, false, you ?? Option.getOrUndefined(beside)))
  )
).pipe(help("List the grants, and mark those issued by or to you"))

const revokegrant = Command.make(
  "revokegrant",
  { id: text("grant", "PREFIX", "The id of the grant, or enough of its first digits"), dryRun },
  connected((to, given, as) => Grants.revoke(to, { ...given, as }))
).pipe(help("Revoke a grant", "It first lists the values and tombstones that will be unset."))

export const command = control.pipe(
  Command.withSubcommands([newgrant, setkey, getkey, watchkey, listkeys, listgrants, revokegrant]),
  help("Call a running member", "The exit codes are those of dkvctl.")
)
