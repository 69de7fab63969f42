/** Sizes in text form: `500MB`, `1.5 GiB`, `64Mi`. A number without a unit means bytes. */

const units: Readonly<Record<string, number>> = {
  "": 1,
  k: 1e3,
  m: 1e6,
  g: 1e9,
  t: 1e12,
  ki: 2 ** 10,
  mi: 2 ** 20,
  gi: 2 ** 30,
  ti: 2 ** 40
}

/** Returns the size, rounded to whole bytes, or undefined if the text is not a size. */
export const parse = (text: string): number | undefined => {
  const [, number = "", unit = ""] = /^\s*(\d+(?:\.\d+)?)\s*([kmgt]i?)?b?\s*$/i.exec(text) ?? []
  const bytes = Math.round(Number(number) * units[unit.toLowerCase()]!)
  // 0 often means no limit, so a size must not become 0 by rounding.
  return number !== "" && Number.isSafeInteger(bytes) && (bytes > 0 || Number(number) === 0) ? bytes : undefined
}
