/** A value in the editor. A text area turns each line end into `\n`, so a draft remembers those of its value. */
import * as Limits from "../../Limits.ts"
import * as Bytes from "../../text/Bytes.ts"

export interface Draft {
  readonly text: string
  readonly form: "text" | "crlf" | "hex"
}

/** Undefined if text would not keep each byte. */
export const inText = (value: string): Draft | undefined => {
  if (!Bytes.isText(value)) return undefined
  if (!value.includes("\r")) return { text: value, form: "text" }
  const text = value.replaceAll("\r\n", "\n")
  return !text.includes("\r") && text.replaceAll("\n", "\r\n") === value ? { text, form: "crlf" } : undefined
}

export const of = (value: string): Draft => inText(value) ?? inHex(value)

export const fitsHex = (value: string): boolean => value.length <= Limits.editedHexLength

export const isEditable = (value: string): boolean => fitsHex(value) || inText(value) !== undefined

export const inHex = (value: string): Draft => ({ text: Bytes.toHex(value), form: "hex" })

/** Undefined if its hex is not valid. */
export const valueOf = ({ form, text }: Draft): string | undefined =>
  form === "hex" ? Bytes.fromHex(text) : form === "crlf" ? text.replaceAll("\n", "\r\n") : text
