/** Values that Kubernetes 1.34 has stored, and damaged ones. */
import * as Fs from "node:fs"
import { expect, it } from "vitest"
import * as Objects from "../src/kubernetes/Objects.ts"
import * as Protobuf from "../src/kubernetes/Protobuf.ts"
import * as Bytes from "../src/text/Bytes.ts"

const read = (path: string): string => Fs.readFileSync(new URL(path, import.meta.url), "utf8")
const messages = Protobuf.messagesOf(read("../src/kubernetes/fields.txt"))
const stored = (key: string) =>
  Bytes.read({ valueBase64: JSON.parse(read("kubernetes.json"))[`/registry/${key}`] }, "value")
const show = (value: string) => Objects.show(messages, value)
const [deployment, secret] = [stored("deployments/shop/web"), stored("secrets/shop/bank")]

it("a built-in kind has the fields that kubectl shows", () => {
  const { facts, yaml } = show(deployment)
  expect(facts).toEqual({ Kind: "Deployment", Namespace: "shop", Name: "web" })
  for (
    const part of ["replicas: 3", "app: web", "memory: 256Mi", "port: http", "- name: cache\n        emptyDir: {}"]
  ) {
    expect(yaml).toContain(part)
  }
  expect(yaml).toMatch(/creationTimestamp: 20\d\d-/)
  expect(yaml).not.toMatch(/managedFields|field \d/)
})

it("an unknown kind has its metadata, and numbers for the other fields", () => {
  const { facts, yaml } = show(deployment.replace("apps/v1", "apps/v9"))
  expect(facts.Name).toBe("web")
  expect(yaml).toContain("field 2: shop/web:1.4")
})

it("a custom resource keeps its large numbers, and other JSON is no object", () => {
  const tea = stored("example.org/teas/shop/green").replace(`"minutes":2`, `"minutes":9007199254740993`)
  expect(show(tea).yaml).toContain("minutes: 9007199254740993")
  expect([tea, `{"apiVersion":"1"}`, `"apiVersion"`, ""].map(Objects.isObject)).toEqual([true, false, false, false])
})

it("a Secret hides its data and annotations, also in JSON, in an unknown version, and when it is cut off", () => {
  const json = JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata: { name: "a" }, data: { a: "sesame" } })
  const parts = Array.from(secret, (_, at) => secret.slice(0, at + 1))
  for (const value of [json, secret.replace("v1", "v9"), ...parts]) expect(show(value).yaml).not.toContain("sesame")
  expect(show(secret).revealed).toContain("password: open sesame")
  expect(show(secret.slice(0, 50)).yaml).toContain("damaged")
})

it("an encrypted value has its resource from its key", () => {
  const value = stored("configmaps/shop/web")
  expect(Object.values(Objects.encrypted("/registry/configmaps/shop/web", value)!)).toEqual([
    "configmaps",
    "shop",
    "web",
    "aescbc v1",
    "key1"
  ])
  expect(Objects.encrypted("/registry/example.org/teas/green", value)).toMatchObject({
    Resource: "example.org/teas",
    Namespace: undefined
  })
})
