import { need } from "@dkv/testing/Programs"
import { assert, describe, it } from "@effect/vitest"
import { validate } from "dockerfile-utils"
import { StatefulSet } from "kubernetes-models/apps/v1/StatefulSet"
import { Service } from "kubernetes-models/v1/Service"
import * as Fs from "node:fs"
import * as Yaml from "yaml"
import { eventually } from "../Eventually.ts"
import * as Files from "../Files.ts"
import * as Guide from "./Guide.ts"
import * as Site from "./Site.ts"

interface ComposeService {
  readonly environment: Site.Variables
  readonly volumes: ReadonlyArray<string>
  readonly healthcheck: { readonly test: ReadonlyArray<string> }
}

interface Container {
  readonly host: string
  readonly variables: Site.Variables
  readonly certificates: { readonly from: string; readonly to: string }
  readonly probe: ReadonlyArray<string>
}

const dockerfile = Files.read("application/Dockerfile")
const instruction = (name: string): string => Files.instruction(name, dockerfile)
const compose: Record<string, ComposeService> =
  Yaml.parse(Files.read("application/compose.yaml"), { merge: true }).services
const resources = Files.resourcesOf("application/kubernetes.yaml")
const { metadata, spec } = resources.find((each) => each instanceof StatefulSet)!
const pod = spec!.template.spec!
const container = pod.containers[0]!

const ofCompose = (): ReadonlyArray<Container> =>
  Object.entries(compose).map(([host, { environment, healthcheck, volumes }]) => {
    const [from, to] = volumes.find((volume) => volume.startsWith("./"))!.split(":")
    return { host, variables: environment, certificates: { from: from!, to: to! }, probe: healthcheck.test.slice(1) }
  })

const ofKubernetes = (): ReadonlyArray<Container> => {
  const [, secretName, from] = /secret generic (\S+) --from-file (\S+)/.exec(Guide.blocksOf("Kubernetes")[0]!)!
  const volume = pod.volumes!.find(({ secret }) => secret?.secretName === secretName)!
  const { path, port } = container.readinessProbe!.httpGet!
  const { containerPort } = container.ports!.find(({ name }) => name === port)!
  return Array.from({ length: spec!.replicas! }, (_, index) => `${metadata!.name}-${index}`).map((podName) => ({
    host: `${podName}.${spec!.serviceName}`,
    variables: Object.fromEntries(container.env!.map((
      { name, value, valueFrom }
    ) => [name, valueFrom?.fieldRef?.fieldPath === "metadata.name" ? podName : value!])),
    certificates: { from: from!, to: container.volumeMounts!.find(({ name }) => name === volume.name)!.mountPath },
    probe: ["curl", "--silent", "--fail", `http://localhost:${containerPort}${path}`]
  }))
}

describe("the files for an application", () => {
  it("have a valid container file, with the user of the pods, and its data in their volumes", () => {
    assert.deepStrictEqual(validate(dockerfile), [])
    assert.strictEqual(instruction("USER"), `${pod.securityContext!.runAsUser}:${pod.securityContext!.runAsGroup}`)
    const mountPath = instruction("VOLUME")
    assert.include(instruction("ENV"), `DKV_DATA_DIR=${mountPath}/`)
    assert.deepInclude(container.volumeMounts!, { name: spec!.volumeClaimTemplates![0]!.metadata!.name!, mountPath })
    Object.values(compose).forEach(({ volumes }, index) => assert.include(volumes, `data${index}:${mountPath}`))
  })

  it("match the schemas, and let the replicas find each other before they are ready", () => {
    for (const resource of resources) resource.validate()
    assert.strictEqual(spec!.podManagementPolicy, "Parallel")
    const services = resources.filter((each) => each instanceof Service)
    const headless = services.find((each) => each.metadata!.name === spec!.serviceName)!
    assert.include(headless.spec, { clusterIP: "None", publishNotReadyAddresses: true })
    for (const each of services) assert.deepStrictEqual(each.spec!.selector, spec!.template.metadata!.labels)
  })
})

// Other systems have only one loopback address.
describe.skipIf(process.platform !== "linux")("the containers become ready, and share a counter", () => {
  for (const [heading, containers] of Object.entries({ Compose: ofCompose(), Kubernetes: ofKubernetes() })) {
    it(`with the settings for ${heading}`, async (context) => {
      need(context, "curl")
      const site = await Site.make(containers.map(({ host }) => host))
      await site.run(Site.own, Guide.blocksOf("Containers")[0]! + Guide.commandsOf(Guide.blocksOf(heading)[0]!)[0])
      for (const { certificates, host, variables } of containers) {
        await site.run(host, `cp ../${Site.own}/{main.ts,package*.json,*.tgz} . && npm ci`)
        Fs.cpSync(site.pathOf(Site.own, certificates.from), site.pathOf(host, certificates.to), { recursive: true })
        site.start(host, JSON.parse(instruction("CMD")), {
          ...Object.fromEntries([instruction("ENV").split("=")]),
          ...variables
        })
      }
      for (const [index, { host, probe }] of containers.entries()) {
        const visit = `curl -fsS --retry 120 --retry-delay 1 --retry-connrefused http://${host}:8080/visits`
        assert.strictEqual(await site.run(Site.own, visit), `${index + 1}\n`)
        await eventually(async () => assert.strictEqual(await site.start(host, probe).ended(), 0))
      }
      assert.notMatch(site.log(), /in plain text|plain connections|DKV_/)
    }, 300_000)
  }
})
