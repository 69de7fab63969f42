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
export const copiesIn = (directory: Place, names: ReadonlyArray<string>): ReadonlyArray<Copy> => {
  const prefix = prefixOf(directory)
  return names.filter((name) => name.startsWith(prefix)).flatMap((name) => {
    const [, number, day, hour, minute, second, clusterId, fingerprint = ""] =
      /^(\d{6,15})-(\d{4}-\d\d-\d\d)T(\d\d)(\d\d)(\d\d)Z-(\w+)-(\w+)\.dkv$/.exec(name.slice(prefix.length)) ?? []
    const savedAtMillis = number === undefined ? NaN : Date.parse(`${day}T${hour}:${minute}:${second}Z`)
    return Number.isNaN(savedAtMillis) || clusterId !== directory.clusterId
      ? []
      : [{ path: `${directory.path}/${name}`, number: Number(number), savedAtMillis, fingerprint }]
  }).sort((left, right) => left.number - right.number)
}
