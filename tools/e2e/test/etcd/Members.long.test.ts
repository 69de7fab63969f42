/** Real processes that are started as kubeadm starts etcd, and changed with `etcdctl member`. */
import { need } from "@dkv/testing/Programs"
import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { dkv, dkvctl, etcdctl, eventually, outputOf } from "./Programs.ts"
import * as Servers from "./Servers.ts"

const urls = (count: number, scheme: string) =>
  Effect.map(FreePorts.take(count), (ports) => ports.map((port) => `${scheme}://127.0.0.1:${port}`))

it.live(
  "a cluster with the flags of etcd grows, moves a member, and shrinks",
  (test) =>
    Effect.gen(function*() {
      need(test, "etcdctl")
      const directory = yield* Servers.directory
      const certs = `${directory}/certs`
      yield* outputOf(dkvctl(`cert create --dir=${certs} a=127.0.0.1 b=127.0.0.1 c=127.0.0.1`))
      const [peerA, peerB, peerC, movedC, clientA, clientB, clientC] = yield* urls(7, "https")
      const [plainA, probesA] = yield* urls(2, "http")
      const start = (name: string, peer: string, client: string, more: string, env: Record<string, string> = {}) =>
        dkv(
          `--data-dir=${directory}/${name} --listen-peer-urls=${peer} --listen-client-urls=${client} --advertise-client-urls=${client}
        --cert-file=${certs}/${name}/server.pem --key-file=${certs}/${name}/server.key --client-cert-auth=true
        --trusted-ca-file=${certs}/${name}/client-ca.pem --peer-cert-file=${certs}/${name}/peer.pem
        --peer-key-file=${certs}/${name}/peer.key --peer-trusted-ca-file=${certs}/${name}/peer-ca.pem
        --peer-client-cert-auth=true --snapshot-count=10000 ${more}`,
          env
        )
      const files = `--cacert=${certs}/root/ca.pem --cert=${certs}/root/client.pem --key=${certs}/root/client.key`
      const ctl = (endpoint: string, line: string) => outputOf(etcdctl(endpoint, `${files} ${line}`))
      const lists = (row: string) =>
        eventually(Effect.filterOrFail(ctl(clientA!, "member list"), (text) => text.includes(row), (text) => text))
      const add = Effect.fnUntraced(function*(line: string) {
        const printed = yield* ctl(clientA!, `member add ${line}`)
        const variables = Array.from(
          printed.matchAll(/^(ETCD_\w+)="(.*)"$/gm),
          ([, name, value]) => [name!, value!] as const
        )
        return { id: /Member +(\w+)/.exec(printed)![1]!, env: Object.fromEntries(variables) }
      })

      const a = yield* start(
        "a",
        peerA!,
        `${clientA},${plainA}`,
        `--name=a --initial-advertise-peer-urls=${peerA} --initial-cluster=a=${peerA} --listen-metrics-urls=${probesA} --max-txn-ops=1`
      )
      yield* a.prints(/leads in term/)
      yield* a.prints(/--snapshot-count has no effect/)
      yield* eventually(Effect.filterOrFail(Effect.tryPromise(() => fetch(`${probesA}/readyz`)), ({ ok }) => ok))
      assert.include(yield* outputOf(etcdctl(plainA!, "member list")), `a, ${peerA}, ${clientA}, false`)
      assert.isFalse((yield* Effect.promise(() => fetch(`${clientA!.replace("https", "http")}/version`))).ok)
      const twoPuts = yield* Effect.flip(outputOf(etcdctl(plainA!, "txn", "\nput x 1\nput y 1\n\n\n")))
      assert.include(twoPuts.message, "too many operations")

      const b = yield* add(`b --peer-urls=${peerB}`)
      const c = yield* add(`c --learner --peer-urls=${peerC}`)
      yield* lists(`${b.id}, unstarted, , ${peerB}, , false`)
      yield* ctl(clientA!, "put before 1")
      const memberB = yield* start("b", peerB!, clientB!, "", b.env)
      const memberC = yield* start("c", peerC!, clientC!, "", c.env)
      yield* a.prints(/the voters are a, b/)
      yield* lists(`${b.id}, started, b, ${peerB}, ${clientB}, false`)
      yield* lists(`${c.id}, started, c, ${peerC}, ${clientC}, true`)
      yield* eventually(ctl(clientB!, `member promote ${c.id}`))

      yield* memberC.interrupt
      yield* ctl(clientB!, `member update ${c.id} --peer-urls=${movedC}`)
      yield* lists(`${c.id}, started, c, ${movedC}, ${clientC}, false`)
      const moved = yield* start("c", movedC!, clientC!, `--initial-advertise-peer-urls=${movedC}`, c.env)
      yield* moved.prints(/serving clients/)
      yield* eventually(ctl(clientC!, "put after 2"))

      yield* ctl(clientC!, `member remove ${b.id}`)
      assert.strictEqual((yield* memberB.ended).code, 3)
      const idA = /^(\w+), started, a,/m.exec(yield* ctl(clientC!, "member list"))![1]
      yield* ctl(clientA!, `member remove ${idA}`)
      assert.strictEqual((yield* a.ended).code, 3)
      assert.strictEqual(yield* ctl(clientC!, "get a z --print-value-only"), "2\n1\n")
      assert.strictEqual(yield* ctl(clientC!, "member list"), `${c.id}, started, c, ${movedC}, ${clientC}, false\n`)
    }),
  300_000
)
