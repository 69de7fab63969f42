/** The form of names and addresses. They reach logs and terminals, so they have no control characters. */
import { Address } from "@dkv/transport"
import { Malformed, type Reader } from "../Bytes.ts"
import * as Limits from "./Limits.ts"

export const nameRule: string = `use 1 to ${Limits.nameBytesMax} bytes without control characters`

export const isName = (text: string): boolean =>
  /^[^\p{Cc}\p{Cs}]+$/u.test(text) && Buffer.byteLength(text) <= Limits.nameBytesMax

/** Undefined unless `text` has a host and a port that can be dialed. */
export const target = (text: string): Address.HostPort | undefined => {
  const parsed = text.length <= Limits.addressBytesMax && /^[\w.:%[\]-]+$/.test(text) ? Address.parse(text) : undefined
  return parsed?.host === "" || parsed?.port === 0 ? undefined : parsed
}

export const notAnAddress = (text: string): string =>
  `${JSON.stringify(text)} is not a gossip address: write HOST:PORT, such as 127.0.0.1:9021 or [::1]:9021`

export const readName = (reader: Reader): string => {
  const name = reader.text()
  if (!isName(name)) throw new Malformed("a name is not valid")
  return name
}

export const readAddress = (reader: Reader): string => {
  const address = reader.text()
  if (target(address) === undefined) throw new Malformed("an address is not valid")
  return address
}
