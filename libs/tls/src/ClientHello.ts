/** Reads the first message of a TLS client (RFC 8446 §4.1.2), which is neither encrypted nor authenticated. */

const recordHeadBytes = 5
const recordBytesMax = 2 ** 14
const helloType = 1
/** Type and length of the message, the version, and the random bytes. */
const fixedBytes = 4 + 2 + 32
const protocolsExtension = 16

/**
 * Returns the protocols that the client offers (ALPN, RFC 7301), or `partial` until the first record is complete.
 * Returns none if that record is malformed, or ends before them.
 */
export const protocolsOf = (bytes: Uint8Array): ReadonlyArray<string> | "partial" => {
  if (bytes.length < recordHeadBytes) return "partial"
  const length = numberOf(bytes.subarray(3, recordHeadBytes))
  if (length > recordBytesMax) return []
  if (bytes.length < recordHeadBytes + length) return "partial"
  if (bytes[recordHeadBytes] !== helloType) return []
  const session = vectorOf(bytes.subarray(recordHeadBytes + fixedBytes, recordHeadBytes + length), 1)
  const ciphers = vectorOf(session.rest, 2)
  const compressions = vectorOf(ciphers.rest, 1)
  let extensions = vectorOf(compressions.rest, 2).content
  while (extensions.length > 0) {
    const { content, rest } = vectorOf(extensions.subarray(2), 2)
    if (numberOf(extensions.subarray(0, 2)) === protocolsExtension) return namesOf(vectorOf(content, 2).content)
    extensions = rest
  }
  return []
}

const namesOf = (list: Uint8Array): ReadonlyArray<string> => {
  const names: Array<string> = []
  for (let name = vectorOf(list, 1); name.content.length > 0; name = vectorOf(name.rest, 1)) {
    names.push(String.fromCharCode(...name.content))
  }
  return names
}

const numberOf = (bytes: Uint8Array): number => bytes.reduce((sum, byte) => sum * 256 + byte, 0)

interface Vector {
  readonly content: Uint8Array
  readonly rest: Uint8Array
}

/** A vector begins with its length (§3.4). One that is cut off counts as empty. */
const vectorOf = (bytes: Uint8Array, lengthBytes: number): Vector => {
  const end = lengthBytes + numberOf(bytes.subarray(0, lengthBytes))
  return { content: bytes.subarray(lengthBytes, end > bytes.length ? 0 : end), rest: bytes.subarray(end) }
}
