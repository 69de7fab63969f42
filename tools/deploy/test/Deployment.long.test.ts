import { assert, describe, it } from "@effect/vitest"
import { validate } from "dockerfile-utils"
import { existsSync } from "node:fs"
import * as Yaml from "yaml"
import { eventually } from "./Eventually.ts"
import * as Files from "./Files.ts"
import * as Pods from "./Pods.ts"

describe("the files of the deployment", () => {
  it("have a valid container file, whose user is that of the pods and not root", () => {
    assert.deepStrictEqual(validate(Files.dockerfile), [])
    const { runAsGroup, runAsUser } = Files.pod.securityContext!
    assert.isAbove(runAsUser!, 0)
    assert.strictEqual(Files.instruction("USER"), `${runAsUser}:${runAsGroup}`)
  })

  it("need only native modules that exist for both architectures", () => {
    for (const platform of ["linux-x64", "linux-arm64"]) {
      assert.include(Files.read("../../package-lock.json"), `node_modules/@node-rs/crc32-${platform}-gnu`)
      for (const name of ["rocksdb-native", "fs-native-extensions"]) {
        assert.isTrue(existsSync(new URL(`../../../node_modules/${name}/prebuilds/${platform}`, import.meta.url)), name)
      }
    }
  })

  it("match the schemas, and let three members find each other before they are ready", () => {
    for (const resource of Files.resources) resource.validate()
    const { serviceName, template } = Files.statefulSet.spec!
    assert.include(Files.statefulSet.spec, { replicas: 3, podManagementPolicy: "Parallel" })
    const headless = Files.services.find(({ metadata }) => metadata!.name === serviceName)!
    assert.include(headless.spec, { clusterIP: "None", publishNotReadyAddresses: true })
    for (const { spec } of Files.services) assert.deepStrictEqual(spec!.selector, template.metadata!.labels)
  })

  it("give a member the time to stop after the delay of preStop", () => {
    const [program, seconds] = Files.container.lifecycle!.preStop!.exec!.command!
    assert.strictEqual(program, "sleep")
    assert.isAbove(Files.pod.terminationGracePeriodSeconds!, Number(seconds) + Files.stopSecondsMax)
  })

  it("let Prometheus and its operator find the health port of each pod", () => {
    const labels = Files.statefulSet.spec!.template.metadata!.labels!
    const port = Files.container.readinessProbe!.httpGet!.port
    const { metadata, spec } = Yaml.parse(Files.read("kubernetes/pod-monitor.yaml"))
    assert.strictEqual(metadata.namespace, Files.kustomization.namespace)
    assert.deepStrictEqual(spec.selector.matchLabels, labels)
    assert.deepStrictEqual(spec.podMetricsEndpoints, [{ port }])

    const [job] = Yaml.parse(Files.read("prometheus/kubernetes.yml")).scrape_configs
    assert.deepStrictEqual(job.kubernetes_sd_configs, [{
      role: "pod",
      namespaces: { names: [Files.kustomization.namespace] },
      selectors: [{ role: "pod", label: Object.entries(labels).map((label) => label.join("=")).join() }]
    }])
    assert.include(job.relabel_configs[0], { action: "keep", regex: port })
  })
})

// Other systems have only one loopback address.
describe.skipIf(process.platform !== "linux")("the pods of the StatefulSet", () => {
  it("become ready under the user id of the image", async ({ skip }) => {
    const pods = await Pods.make()
    skip(!pods.hasUser, "needs root, and a clone that other users can read")
    await Pods.started(pods)
  })

  it("form a cluster with mutual TLS that survives new addresses, a removal and a lost leader", async () => {
    const pods = await Pods.make()
    await Pods.started(pods)
    await pods.ctl("dkv-1", "set", "k", "first")
    assert.include(await (await pods.get("dkv-1", "health", "/metrics")).text(), "etcd_server_has_leader 1")

    assert.deepStrictEqual(await pods.remove("dkv-0", "SIGTERM"), [0, 0])
    pods.start("dkv-0")
    await Pods.ready(pods, Pods.names)
    assert.strictEqual(await pods.ctl("dkv-0", "get", "k"), "first")

    // The leader refuses until the restarted member has answered it.
    await eventually(async () => void await pods.ctl("dkv-0", "member-leave", "dkv-2"))
    assert.strictEqual(await pods.ended("dkv-2"), 3)
    await pods.ctl("dkv-0", "set", "k", "second")
    pods.restart("dkv-2")
    await eventually(async () => void await pods.ctl("dkv-0", "member-join", "dkv-2", pods.addressOf("dkv-2", "peer")))
    await eventually(async () => {
      const list = await pods.ctl("dkv-0", "member-list")
      for (const name of Pods.names) assert.include(list, pods.addressOf(name, "peer"))
      assert.lengthOf(list.match(/voter/g)!, 3)
    })
    assert.strictEqual(await pods.ctl("dkv-2", "get", "k"), "second")

    await eventually(async () => void await pods.ctl("dkv-0", "leader-transfer", "dkv-2"))
    await pods.remove("dkv-2", "SIGKILL")
    assert.strictEqual((await pods.ctl("dkv-1", "delete", "k")).trim(), "1")
  })
})
