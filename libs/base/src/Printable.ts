/** Text for a terminal or a log. It may come from anyone who can write a key, or start a workflow. */

/** Control characters, line separators, and invisible ones such as those that reverse text. Scripts and emoji need the two joiners. */
const unsafe = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu

/** Writes these characters as `\u001b`, except those in `kept`. JSON stays JSON, with the same meaning. */
export const escape = (text: string, kept: string = ""): string =>
  text.replaceAll(
    unsafe,
    (found) =>
      kept.includes(found)
        ? found
        : found.split("").map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`).join("")
  )

/** A key in PEM, whole or cut off, or any PEM in Base64, as in a secret of Kubernetes. */
const key = /-----BEGIN [A-Z\d ]*PRIVATE KEY-----(?:[^]*?-----END [A-Z\d ]*-----|[^"]*)|LS0tLS1CRUdJTi[\w+/=\s]*/g

/** For a message that repeats a setting. People give the text of a key where the name of its file is needed. */
export const withoutKeys = (text: string): string => text.replaceAll(key, "(the content of a file, not its name)")
