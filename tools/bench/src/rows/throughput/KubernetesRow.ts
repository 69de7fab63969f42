/** Measures a real `kube-apiserver` on dkv and on etcd: it creates, updates and lists objects. */
import { Effect } from "effect"
import { performance } from "node:perf_hooks"
import { BenchError } from "../../BenchError.ts"
import * as ApiServer from "../../clusters/ApiServer.ts"
import { cpuSecondsOf, temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as EtcdCluster from "../../clusters/EtcdCluster.ts"
import { kubernetesCallers, kubernetesObjects, objectBytes } from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"

const work = Effect.fnUntraced(function*(call: ApiServer.Call, namespace: string, count: number) {
  yield* call("POST", "/api/v1/namespaces", { metadata: { name: namespace } })
  const path = `/api/v1/namespaces/${namespace}/configmaps`
  const names = Array.from({ length: count }, (_, at) => `item-${at}`)
  const objectOf = (name: string, fill: string) => ({ metadata: { name }, data: { text: fill.repeat(objectBytes) } })
  const together = { concurrency: kubernetesCallers, discard: true } as const
  yield* Effect.forEach(names, (name) => call("POST", path, objectOf(name, "a")), together)
  yield* Effect.forEach(names, (name) => call("PUT", `${path}/${name}`, objectOf(name, "b")), together)
  let listed = 0
  for (let next: string | undefined = ""; next !== undefined;) {
    const page = JSON.parse(yield* call("GET", `${path}?limit=500&continue=${next}`)) as Page
    listed += page.items.length
    next = page.metadata.continue
  }
  if (listed !== count) return yield* new BenchError({ message: `a list has ${listed} of ${count} objects` })
})

interface Page {
  readonly items: ReadonlyArray<unknown>
  readonly metadata: { readonly continue?: string }
}

export const run = Effect.fnUntraced(function*(options: Options) {
  yield* EtcdCluster.version
  yield* ApiServer.check
  const count = scaled(options, kubernetesObjects)
  const prepare = Effect.fnUntraced(function*(system: "dkv" | "etcd") {
    const directory = yield* temporaryDirectory(options.dataDirectory, `kubernetes-${system}`)
    const cluster = system === "dkv" ? yield* DkvCluster.start(directory) : yield* EtcdCluster.start(directory)
    const call = yield* ApiServer.start(directory, cluster.endpoints)
    yield* work(call, "warm-up", count)
    const cpu: Array<number> = []
    const measure = Effect.gen(function*() {
      const [begun, used] = [performance.now(), cpuSecondsOf(cluster)]
      yield* work(call, `round-${cpu.length}`, count)
      cpu.push(cpuSecondsOf(cluster) - used)
      return (performance.now() - begun) / 1000
    })
    return { name: `time with ${system}`, measure, cpu }
  })
  const systems = { dkv: yield* prepare("dkv"), etcd: yield* prepare("etcd") }
  const time = yield* Rounds.inTurns(options, "s", systems)
  const ours = Rounds.series("CPU time of dkv's members", "s", systems.dkv.cpu)
  const theirs = Rounds.series("CPU time of etcd's members", "s", systems.etcd.cpu)
  const over = "the first over the second"
  return {
    _tag: "Series",
    row: `kube-apiserver creates, updates and lists ${count} objects`,
    series: [
      time.dkv,
      time.etcd,
      Rounds.ratio(over, time.dkv, time.etcd),
      ours,
      theirs,
      Rounds.ratio(over, ours, theirs)
    ]
  } satisfies Row
}, Effect.scoped)
