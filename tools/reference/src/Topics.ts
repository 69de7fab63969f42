/** Related commands of `dkvctl` share a page. A command without a topic stays on the page of the program. */

export interface Topic {
  /** The name of the page, without `.md`. */
  readonly file: string
  readonly title: string
  /** The first word of each command: `lease` stands for `lease-grant`, `lease-list` and so on. */
  readonly words: ReadonlyArray<string>
}

export const ofDkvctl: ReadonlyArray<Topic> = [
  {
    file: "keys",
    title: "keys",
    words: ["get", "set", "delete", "range", "increment", "txn", "watch", "compact", "erase"]
  },
  { file: "leases", title: "leases, locks and elections", words: ["lease", "lock", "elect"] },
  { file: "backups", title: "backups and copies", words: ["backup", "export", "import", "mirror"] },
  { file: "members", title: "members and cluster settings", words: ["member", "leader", "cluster"] },
  { file: "status", title: "status and alarms", words: ["status", "hash", "alarm"] },
  { file: "certificates", title: "certificates", words: ["cert"] },
  { file: "users", title: "users and roles", words: ["auth", "user", "role", "login", "logout"] }
]

export const find = (topics: ReadonlyArray<Topic>, command: string): Topic | undefined =>
  topics.find(({ words }) => words.includes(command.split("-")[0]!))
