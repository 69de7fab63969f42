/**
 * `node test/kubernetesFields.ts KUBE-APISERVER > src/kubernetes/fields.txt` lists the fields of the stable kinds. The program of
 * Kubernetes 1.34 has their descriptors, each compressed with gzip. `src/kubernetes/Protobuf.ts` describes the list.
 */
import * as Fs from "node:fs"
import * as Zlib from "node:zlib"
import * as Wire from "../src/kubernetes/Wire.ts"

const program = Fs.readFileSync(process.argv[2]!)
const gzipHeader = Buffer.from("1f8b08000000000002ff", "hex")

/** The numbers of the fields and the types are those of `google/protobuf/descriptor.proto`. */
const scalars: Readonly<Record<string, string>> = { 3: "int", 5: "int", 8: "bool", 9: "", 12: "bytes" }
const all = (message: Wire.Value, number: number) => Wire.fieldsOf(message).get(number) ?? []
const text = (message: Wire.Value, number: number) => Wire.textOf(all(message, number)[0])

const messages = new Map<string, ReadonlyArray<{ readonly type: string; readonly line: string }>>()
const shortened = (name: string): string => name.replace(/^\.?k8s\.io\.(api|apimachinery\.pkg(\.apis)?)\./, "")

const add = (parent: string, message: Wire.Value): void => {
  const name = `${parent}.${text(message, 1)}`
  for (const nested of all(message, 3)) add(name, nested)
  messages.set(
    shortened(name),
    all(message, 2).map((field) => {
      const type = scalars[text(field, 5)] ?? shortened(text(field, 6))
      // The only nested messages are the entries of maps.
      const mark = type.startsWith(`${shortened(name)}.`) ? "{}" : text(field, 4) === "3" ? "[]" : ""
      return { type, line: `${text(field, 3)}=${text(field, 1)}${mark}${type && `:${type}`}` }
    })
  )
}

for (let at = 0; (at = program.indexOf(gzipHeader, at + 1)) > 0;) {
  const file = Zlib.inflateRawSync(program.subarray(at + gzipHeader.length))
  if (!/k8s\.io\/api(machinery)?\//.test(file.toString("latin1", 0, 30))) continue
  for (const message of all(file, 4)) add(text(file, 2), message)
}

const used = new Set(
  [...messages].filter(([name, fields]) => /\.v\d+\./.test(name) && fields[0]?.type === "meta.v1.ObjectMeta").map((
    [name]
  ) => name)
)
// The loop also visits the types that it adds.
for (const name of used) for (const { type } of messages.get(name)!) if (messages.has(type)) used.add(type)

console.log(
  "# Made by test/kubernetesFields.ts from the API of Kubernetes. Copyright The Kubernetes Authors, Apache-2.0."
)
for (const name of [...used].sort()) console.log([name, ...messages.get(name)!.map(({ line }) => line)].join(" "))
