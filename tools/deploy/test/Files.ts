/** The files of the deployment, parsed. */
import { Certificate, Issuer } from "@kubernetes-models/cert-manager/cert-manager.io/v1"
import { StatefulSet } from "kubernetes-models/apps/v1/StatefulSet"
import { PodDisruptionBudget } from "kubernetes-models/policy/v1/PodDisruptionBudget"
import { Namespace } from "kubernetes-models/v1/Namespace"
import { Service } from "kubernetes-models/v1/Service"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import * as Yaml from "yaml"

export const read = (path: string): string => readFileSync(join(import.meta.dirname, "..", path), "utf8")

/** The longest time that a member takes to stop. */
export const stopSecondsMax: number =
  Number(/stopMillisMax = ([\d_]+)/.exec(read("../../apps/node/src/Limits.ts"))![1]!.replaceAll("_", "")) / 1000

export const dockerfile: string = read("Dockerfile")

/** The arguments of the first instruction with this name. */
export const instruction = (name: string, file: string = dockerfile): string =>
  new RegExp(`^${name} (.*)$`, "m").exec(file)![1]!

export const kustomization: {
  readonly namespace: string
  readonly resources: ReadonlyArray<string>
} = Yaml.parse(read("kubernetes/kustomization.yaml"))

const models = { Certificate, Issuer, Namespace, PodDisruptionBudget, Service, StatefulSet }

export const resourcesOf = (path: string) => Yaml.parseAllDocuments(read(path)).map((document) => {
  if (document.errors.length > 0) throw document.errors[0]
  const data = document.toJS()
  const Model = models[data.kind as keyof typeof models]
  if (data.apiVersion !== Model.apiVersion) throw new Error(`a ${data.kind} needs the apiVersion ${Model.apiVersion}`)
  return new Model(data)
})

export const resources = kustomization.resources.flatMap((file) => resourcesOf(`kubernetes/${file}`))

export const certificates = resources.filter((each) => each instanceof Certificate)
export const issuers = resources.filter((each) => each instanceof Issuer)
export const services = resources.filter((each) => each instanceof Service)
export const statefulSet = resources.find((each) => each instanceof StatefulSet)!
export const pod = statefulSet.spec!.template.spec!
export const container = pod.containers[0]!
