/** The numbered acceptance statements of the five older projects, and where dkv differs from them. */

const counts: Readonly<Record<string, number>> = { "000": 20, "001": 24, "002": 24, "003": 17, "004": 36 }

export const all: ReadonlyArray<string> = Object.entries(counts).flatMap(([project, count]) =>
  Array.from({ length: count }, (_, at) => `${project}.${at + 1}`)
)

/** Statements that hold, or are tested, only with a restriction. */
export const restricted: Readonly<Record<string, string>> = {
  "000.14": "keys are compared with timingSafeEqual, but no test measures the time",
  "000.17": "bad control requests get an error; bad raft frames are dropped or end the connection",
  "001.5": "the deadline is 5 s by default, and a caller may choose a longer one",
  "001.18": "the state is in RocksDB, but log and vote are in files of dkv's own",
  "001.19": "dkvctl may send a write to a follower, which forwards it",
  "001.21": "tested with schemas and local processes, without a container engine or Kubernetes",
  "002.12": "after a restart of the leader, or above the limit of timers, a key can end some seconds late",
  "002.15": "writes do not wait for watchers; their CPU cost is not tested"
}

/** Matches the list at the start of a name, such as "002.3: " or "000.1, 000.8: ". */
export const pattern = String.raw`00\d\.\d+(?:, [\w.#-]+)*:`

/** The statements with which the name of a test or suite begins. */
export const ofName = (name: string): ReadonlyArray<string> =>
  new RegExp(`^${pattern}`).exec(name)?.[0].match(/\b00\d\.\d+/g) ?? []

/** The statements with which the strings of a source file begin. */
export const ofSource = (source: string): ReadonlyArray<string> =>
  Array.from(source.matchAll(new RegExp(`(?<=["\`])${pattern}`, "g")), ([list]) => ofName(list)).flat()
