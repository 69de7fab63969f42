/** Asks for a secret at the terminal, without showing it. Input and output of the program may be files or pipes. */
import { Effect } from "effect"
import * as Fs from "node:fs"
import { StringDecoder } from "node:string_decoder"
import * as Tty from "node:tty"

const open = (): number | undefined => {
  try {
    return Fs.openSync("/dev/tty", "r+")
  } catch {
    return undefined
  }
}

/** Undefined if there is no terminal, or if the user has cancelled with Ctrl-C or Ctrl-D. */
export const ask = (question: string): Effect.Effect<string | undefined> =>
  Effect.callback((resume) => {
    const terminal = open()
    if (terminal === undefined) return resume(Effect.undefined)
    Fs.writeSync(terminal, question)
    const input = new Tty.ReadStream(terminal)
    input.setRawMode(true)
    const decoder = new StringDecoder("utf8")
    let typed: Array<string> = []
    const close = (): void => {
      input.setRawMode(false)
      Fs.writeSync(terminal, "\n")
      input.destroy()
    }
    input.on("data", (bytes) => {
      for (const sign of decoder.write(Buffer.from(bytes))) {
        if (sign === "\r" || sign === "\n") {
          close()
          return resume(Effect.succeed(typed.join("")))
        }
        if (sign === "\u0003" || sign === "\u0004") {
          close()
          return resume(Effect.undefined)
        }
        if (sign === "\u0015") typed = []
        else if (sign === "\u007f" || sign === "\b") typed.pop()
        else typed.push(sign)
      }
    })
    return Effect.sync(close)
  })
