/**
 * Measures what security costs the writers: the same puts without it, with TLS on both ports, with SSH between members, with
 * authorization, and while others guess passwords.
 */
import { Client } from "@dkv/client"
import { KeyBounds } from "@dkv/protocol"
import { SshKeys } from "@dkv/transport/ssh"
import type { FileSystem } from "effect"
import { Effect } from "effect"
import type { ChildProcessSpawner } from "effect/process"
import { BenchError } from "../../BenchError.ts"
import * as Certificates from "../../clusters/Certificates.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as Users from "../../clusters/Users.ts"
import { warmupCallers, warmupMillis } from "../../Limits.ts"
import * as Guesses from "../../load/Guesses.ts"
import * as SteadyPuts from "../../load/SteadyPuts.ts"
import type { Options } from "../../Options.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Statistics from "../../Statistics.ts"
import * as Table from "../../Table.ts"

const failed = (what: string) => (cause: unknown) => new BenchError({ message: what, cause })

/** One key for all members. */
const ssh = Effect.fnUntraced(function*(directory: string) {
  yield* Effect.mapError(SshKeys.open(directory, "rsa"), failed("no SSH key could be made"))
  return { args: () => [`--peer-ssh-dir=${directory}`] } satisfies DkvCluster.Security
})

const open = () => Effect.succeed<DkvCluster.Security>({ args: () => [] })

const perSecond = Effect.fnUntraced(
  function*(options: Options, { guessers, securityOf }: Kind) {
    const directory = yield* temporaryDirectory(options.dataDirectory, "security")
    const security = yield* securityOf(`${directory}/keys`)
    const { endpoints } = yield* DkvCluster.start(directory, security)
    const login = guessers === undefined ? undefined : Users.writer
    if (login !== undefined) {
      yield* Users.enable(endpoints, { key: KeyBounds.zero, end: KeyBounds.zero })
      yield* Guesses.run(endpoints, guessers!)
    }
    const warmup = warmupMillis.put + 1000 * options.warmupSeconds
    return yield* Effect.flatMap(Client.Client, (client) => SteadyPuts.perSecond(client, options.seconds, warmup)).pipe(
      Effect.provide(Client.layer({ endpoints, tls: security.tls, login })),
      Effect.mapError(failed("a put failed"))
    )
  },
  Effect.scoped
)

type Needs = FileSystem.FileSystem | ChildProcessSpawner.ChildProcessSpawner

interface Kind {
  readonly name: string
  readonly securityOf: (directory: string) => Effect.Effect<DkvCluster.Security, BenchError, Needs>
  /** Clients that send wrong passwords. Undefined: authorization is off. */
  readonly guessers?: number
  /** The position of the kind that it is compared with. */
  readonly over?: number
}

const kinds: ReadonlyArray<Kind> = [
  { name: "without security", securityOf: open },
  { name: "with TLS on both ports", securityOf: Certificates.create, over: 0 },
  { name: "with SSH between members", securityOf: ssh, over: 0 },
  { name: "with authorization", securityOf: open, guessers: 0, over: 0 },
  { name: "while 50 clients guess passwords", securityOf: open, guessers: 50, over: 3 }
]

export const run = Effect.fnUntraced(function*(options: Options) {
  const progress = yield* Progress
  const results = kinds.map((): Array<number> => [])
  for (let round = 0; round < options.rounds; round++) {
    const order = kinds.map((_, at) => at)
    for (const at of round % 2 === 0 ? order : order.toReversed()) {
      const kind = kinds[at]!
      const puts = yield* perSecond(options, kind)
      results[at]!.push(puts)
      yield* progress.say(`round ${round + 1}: ${kind.name}, ${Table.figure(puts)} puts/s`)
    }
  }
  return {
    _tag: "Series",
    row: "security",
    series: kinds.flatMap(({ name, over }, at) => [
      { name: `puts ${name}, ${warmupCallers} callers`, unit: "1/s", figure: Statistics.spread(results[at]!) },
      ...over === undefined ? [] : [{
        name: `over those ${kinds[over]!.name}`,
        unit: "times",
        figure: Statistics.ratios(results[at]!, results[over]!)
      }]
    ])
  } satisfies Row
})
