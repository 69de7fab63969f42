/** A value in the editor. A text area turns each line end into `\n`, so a draft remembers those of its value. */
import * as Bytes from "../../text/Bytes.ts"

export interface Draft {
  readonly text: string
  readonly form: "text" | "crlf" | "hex"
}

/** Hex if text would not keep each byte. */
export const of = (value: string): Draft => {
  if (Bytes.isText(value) && !value.includes("\r")) return { text: value, form: "text" }
  const text = value.replaceAll("\r\n", "\n")
  return Bytes.isText(value) && !text.includes("\r") && text.replaceAll("\n", "\r\n") === value
    ? { text, form: "crlf" }
    : inHex(value)
}

export const inHex = (value: string): Draft => ({ text: Bytes.toHex(value), form: "hex" })

/** Undefined if its hex is not valid. */
export const valueOf = ({ form, text }: Draft): string | undefined =>
  form === "hex" ? Bytes.fromHex(text) : form === "crlf" ? text.replaceAll("\n", "\r\n") : text
