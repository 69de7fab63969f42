/**
 * Writes a binary response as JSON, as etcd does: with the names of the `.proto` file, integers of 64 bits as text, and without
 * default values, which are not in the binary form either. The message may come in parts, so that one of any size needs little memory.
 *
 * It reads only what this gateway has encoded: the entries of a list follow each other, and a part ends between two fields.
 */
import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf"
import { Reader } from "../wire/Reader.ts"

/** A message that has begun. Mutable. */
interface Level {
  readonly type: DescMessage
  /** Where it ends in the whole message. */
  readonly end: number
  last: DescField | undefined
}

/** Mutable; for one message. */
export class JsonResponse {
  private readonly levels: Array<Level>
  /** The bytes before the present part. */
  private passed = 0
  private text = "{"

  constructor(type: DescMessage, size: number) {
    this.levels = [{ type, end: size, last: undefined }]
  }

  get isComplete(): boolean {
    return this.levels.length === 0
  }

  /** Returns the text for the next part. */
  convert(part: Uint8Array): string {
    const reader = new Reader(part)
    for (this.closeAt(this.passed); reader.offset < part.length; this.closeAt(this.passed + reader.offset)) {
      this.addField(reader)
    }
    if (reader.isMalformed) throw new Error("a part of a response ends within a field")
    this.passed += part.length
    const { text } = this
    this.text = ""
    return text
  }

  private closeAt(position: number): void {
    while (this.levels.at(-1)?.end === position) this.text += this.levels.pop()!.last?.fieldKind === "list" ? "]}" : "}"
  }

  private addField(reader: Reader): void {
    const level = this.levels.at(-1)!
    const number = reader.tag() >>> 3
    const field = level.type.fields.find((each) => each.number === number)!
    const { last } = level
    if (field === last) this.text += ","
    else {
      const before = last === undefined ? "" : last.fieldKind === "list" ? "]," : ","
      this.text += `${before}"${field.name}":${field.fieldKind === "list" ? "[" : ""}`
    }
    level.last = field
    if (field.message === undefined) return void (this.text += valueOf(field, reader))
    const size = reader.size()
    this.levels.push({ type: field.message, end: this.passed + reader.offset + size, last: undefined })
    this.text += "{"
  }
}

const valueOf = (field: DescField, reader: Reader): string => {
  if (field.enum !== undefined) return `"${field.enum.value[reader.choice()]!.name}"`
  switch (field.scalar) {
    case ScalarType.BOOL:
      return String(reader.boolean())
    case ScalarType.INT64:
      return `"${BigInt.asIntN(64, reader.exact())}"`
    case ScalarType.UINT64:
      return `"${reader.exact()}"`
    case ScalarType.BYTES:
      return `"${bufferOf(reader.bytes()).toString("base64")}"`
    case ScalarType.STRING:
      return JSON.stringify(bufferOf(reader.bytes()).toString())
    default:
      return String(reader.size())
  }
}

const bufferOf = ({ buffer, byteOffset, length }: Uint8Array): Buffer => Buffer.from(buffer, byteOffset, length)
