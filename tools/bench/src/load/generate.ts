/**
 * The load generator. It is a separate process, so that its CPU time can be measured separately. Its argument is the
 * `Target`. Each line of its standard input is a `Command`, and each line of its standard output is an answer. It ends
 * when its input ends.
 */
import { NodeRuntime, NodeServices } from "@effect/platform-node"
import { Console, Effect, Schema, Stdio, Stream } from "effect"
import * as CeilingDriver from "./CeilingDriver.ts"
import * as DkvDriver from "./DkvDriver.ts"
import { type Driver, DriverError } from "./Driver.ts"
import * as EtcdHttp2Driver from "./EtcdHttp2Driver.ts"
import * as EtcdApiDriver from "./EtcdApiDriver.ts"
import { measure } from "./Measure.ts"
import * as Protocol from "./Protocol.ts"
import type { DkvOperation } from "./Workload.ts"

/** A driver for another system, which refuses the operations that only dkv's driver has. */
const ofOther = (driver: Driver): Driver<DkvOperation> => ({
  run: ({ operation, ...options }) =>
    operation === "update" || operation === "clear"
      ? Effect.fail(new DriverError({ message: `only the driver for dkv has the operation ${operation}` }))
      : driver.run({ ...options, operation })
})

const makeDriver = Effect.fnUntraced(function*(target: Protocol.Target) {
  switch (target.system) {
    case "ceiling":
      return ofOther(CeilingDriver.make(target.endpoints[0] ?? ""))
    case "etcd":
      return ofOther((target.etcdClient === "raw" ? EtcdApiDriver : EtcdHttp2Driver).make(target.endpoints))
    case "dkv":
      return yield* DkvDriver.make(target.endpoints, target.dkvClients)
  }
})

const answer = Effect.fnUntraced(function*(driver: Driver<DkvOperation>, line: string) {
  const command = yield* Schema.decodeEffect(Protocol.CommandLine)(line)
  return yield* measure(driver, command).pipe(
    Effect.map((measurement): Protocol.Answer => ({ _tag: "Measured", measurement })),
    Effect.catchTag(
      "DriverError",
      (error) => Effect.succeed<Protocol.Answer>({ _tag: "Failed", message: error.message })
    )
  )
})

const program = Effect.gen(function*() {
  const target = yield* Schema.decodeEffect(Protocol.TargetLine)(process.argv[2] ?? "")
  const driver = yield* makeDriver(target)
  const stdio = yield* Stdio.Stdio
  yield* stdio.stdin.pipe(
    Stream.decodeText(),
    Stream.splitLines,
    Stream.filter((line) => line !== ""),
    Stream.mapEffect((line) => answer(driver, line)),
    Stream.mapEffect((result) => Schema.encodeEffect(Protocol.AnswerLine)(result)),
    Stream.runForEach((line) => Console.log(line))
  )
}).pipe(Effect.scoped, Effect.provide(NodeServices.layer))

NodeRuntime.runMain(program)
