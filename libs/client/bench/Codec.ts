/**
 * Size and time of a put in the client protocol, and in JSON with Base64. Each batch of 100 puts is encoded and decoded.
 * Run `node libs/client/bench/Codec.ts [batches]`.
 */
import { BatchRequest, Frame, Limits } from "@dkv/protocol"

const batches = Number(process.argv[2] ?? 10_000)
const operations = Array.from(
  { length: 100 },
  (_, at) => ({ _tag: "Put", key: Buffer.alloc(16, at), value: Buffer.alloc(256, at) }) as const
)
const decoder = new Frame.Decoder(Limits.requestBytesMax)

/** Each returns the size of the encoded batch. */
const codecs: Record<string, () => number> = {
  binary: () => {
    const bytes = BatchRequest.encode({ id: 1, consistency: "linearizable", timeoutMillis: 5000, operations })
    decoder.push(bytes, (frame) => {
      const batch = BatchRequest.decode(frame)
      if ("message" in batch) throw new Error(batch.message)
    })
    return bytes.length
  },
  json: () => {
    const bytes = Buffer.from(
      JSON.stringify(operations.map(({ key, value }) => [key.toString("base64"), value.toString("base64")]))
    )
    for (const pair of JSON.parse(bytes.toString())) for (const text of pair) Buffer.from(text, "base64")
    return bytes.length
  }
}

for (const [name, run] of Object.entries(codecs)) {
  const started = performance.now()
  for (let batch = 0; batch < batches; batch++) run()
  const nanos = (performance.now() - started) * 1e6 / batches / operations.length
  console.log(`${name}: ${Math.round(run() / operations.length)} bytes and ${Math.round(nanos)} ns for each put`)
}
