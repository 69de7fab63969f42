/** JSON as people read it. */

/** Why a text is no JSON, or undefined if it is. */
export const faultOf = (text: string): string | undefined => {
  try {
    JSON.parse(text)
    return undefined
  } catch (error) {
    return (error as Error).message
  }
}

/** Whether it is an object or an array. */
export const isStructured = (text: string): boolean => /^\s*[[{]/.test(text) && faultOf(text) === undefined

/** Deeper levels get no further indent, so the result stays near the size of the text. */
const depthMax = 32

/** Indents valid JSON. It changes only white space: a parser would round large numbers, and drop repeated names. */
export const indent = (json: string): string => {
  let depth = 0
  const line = (): string => `\n${"  ".repeat(Math.min(depth, depthMax))}`
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[[\]{},:]|\s+/g, (token) => {
    if (token === "{" || token === "[") return (depth++, token + line())
    if (token === "}" || token === "]") return (depth--, line() + token)
    if (token === ",") return token + line()
    if (token === ":") return ": "
    return token.startsWith("\"") ? token : token.replace(/\s/g, "")
  })
}
