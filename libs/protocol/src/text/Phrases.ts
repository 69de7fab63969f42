/** Times, sizes and lists, as a sentence has them. */

const timeUnits = [["days", 86_400_000], ["h", 3_600_000], ["min", 60_000], ["s", 1000]] as const

/** Rounded down, in the largest unit of which it has at least two. */
export const time = (millis: number): string => {
  const [name, unitMillis] = timeUnits.find(([, each]) => millis >= 2 * each) ?? ["ms", 1]
  return `${Math.floor(millis / unitMillis)} ${name}`
}

const sizeUnits = [["TiB", 2 ** 40], ["GiB", 2 ** 30], ["MiB", 2 ** 20], ["KiB", 2 ** 10]] as const

export const size = (bytes: number): string => {
  const unit = sizeUnits.find(([, each]) => bytes >= each)
  return unit === undefined ? `${bytes} B` : `${(bytes / unit[1]).toFixed(1)} ${unit[0]}`
}

/** `a, b and c`. */
export const list = (names: ReadonlyArray<string>): string =>
  names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`
