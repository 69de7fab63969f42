/** A message of a program, as one line of its error output. */
import * as Printable from "@dkv/base/Printable"
import { messageCharactersMax } from "./Limits.ts"

/** The start says what has happened, and the end says what to do. */
export const lineOf = (message: string): string => {
  const text = Printable.withoutKeys(message)
  const half = messageCharactersMax / 2
  const short = text.length > messageCharactersMax ? `${text.slice(0, half)} … ${text.slice(-half)}` : text
  return Printable.escape(short.toWellFormed().split("\n").map((line) => line.trim()).filter(Boolean).join(" "))
}
