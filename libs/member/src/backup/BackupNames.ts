/** Reads the names of periodic backups: `MEMBER-NUMBER-TIME-CLUSTER-STATE.dkv`. */
export interface Place {
  readonly path: string
  readonly member: string
  readonly clusterId: string
}

export interface Copy {
  readonly path: string
  readonly number: number
  /** By the wall clock. */
  readonly savedAtMillis: number
  /** Hex digits that are equal for copies of the same state. */
  readonly fingerprint: string
}

export const defaultDirectory = (dataDirectory: string): string => `${dataDirectory}/backups`

/** Members may share a directory, so different names must stay different. */
export const prefixOf = ({ member }: Place): string => `${encodeURIComponent(member)}-`

/** The backups of this member and cluster among the names in a directory, the oldest first. */
export const copiesIn = (directory: Place, names: ReadonlyArray<string>): ReadonlyArray<Copy> =>
  names.flatMap((name) => {
    const found = parse(name)
    if (found?.prefix !== prefixOf(directory) || found.clusterId !== directory.clusterId) return []
    const { fingerprint, number, savedAtMillis } = found
    return [{ path: `${directory.path}/${name}`, number, savedAtMillis, fingerprint }]
  }).sort((left, right) => left.number - right.number)

/** The newest of the names that the same member has saved for another cluster, not later than the backup `name`. */
export const lastOfOtherCluster = (name: string, names: ReadonlyArray<string>): string | undefined => {
  const own = parse(name)
  if (own === undefined) return undefined
  return names.flatMap((other) => parse(other) ?? [])
    .filter(({ clusterId, prefix, savedAtMillis }) =>
      prefix === own.prefix && clusterId !== own.clusterId && savedAtMillis <= own.savedAtMillis
    )
    .sort((left, right) => left.savedAtMillis - right.savedAtMillis).at(-1)?.name
}

const parse = (name: string) => {
  const [, prefix, number, day, hour, minute, second, clusterId, fingerprint = ""] =
    /^(.*-)(\d{6,15})-(\d{4}-\d\d-\d\d)T(\d\d)(\d\d)(\d\d)Z-(\w+)-(\w+)\.dkv$/.exec(name) ?? []
  const savedAtMillis = number === undefined ? NaN : Date.parse(`${day}T${hour}:${minute}:${second}Z`)
  return Number.isNaN(savedAtMillis)
    ? undefined
    : { name, prefix, number: Number(number), savedAtMillis, clusterId, fingerprint }
}
