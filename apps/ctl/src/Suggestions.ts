/** What users of etcdctl, consul and redis-cli type, and what to write here. */
import { Arguments } from "@dkv/cli"

/** Other words for the same command. */
export const synonyms: Readonly<Record<string, string>> = {
  rm: "delete",
  remove: "delete",
  list: "range",
  mget: "get-many",
  incrby: "increment",
  "member-add": "member-join",
  "member-remove": "member-leave"
}

const each = (words: string, advice: string): Record<string, string> =>
  Object.fromEntries(words.split(", ").map((word) => [word, advice]))

const flagsOf = (commands: string, flags: string, advice: string): Record<string, string> =>
  Object.assign({}, ...commands.split(", ").map((command) => each(flags.replaceAll("--", `${command} --`), advice)))

/** See `Arguments.sort`. */
export const elsewhere: Readonly<Record<string, string>> = {
  ...each(
    "restore, backup-restore, snapshot-restore",
    "a backup becomes a new cluster, so run dkv restore FILE on the machine of its first member"
  ),
  ...each("backup, snapshot, save, bgsave", "write backup save FILE, backup verify FILE or backup list"),
  kv: "leave out kv, as in dkvctl get KEY",
  ...each("keys, scan", "write dkvctl range --prefix TEXT --keys-only"),
  dbsize: "write dkvctl range --count-only",
  exists: "write dkvctl get KEY, whose exit code is 3 if there is no such key",
  ...each("mset, multi", "dkvctl txn reads and writes several keys at once"),
  ...each("setex, psetex, expire", "write dkvctl set KEY VALUE --ttl 30s"),
  ...each("decr, decrby", "write dkvctl increment KEY -- -1"),
  setnx: "write dkvctl set KEY VALUE --if-revision 0",
  ...each("flushall, flushdb", "write dkvctl delete --all"),
  ...each("subscribe, psubscribe, monitor", "write dkvctl watch KEY, or dkvctl watch --prefix TEXT"),
  ...each("ping, info, endpoint", "write dkvctl status"),
  ...each("hashkv, endpoint-hashkv", "write dkvctl hash"),
  ...each("members, operator", "write dkvctl member list"),
  "move-leader": "write dkvctl leader-transfer NAME",
  ...each("compaction, defrag", "write dkvctl compact; members give the space back by themselves"),
  "lease-timetolive": "write dkvctl lease show ID",
  "make-mirror": "write dkvctl mirror --from SOURCE, with the target as --endpoint",

  ...flagsOf("get", "--prefix, --recurse, --keys", "write dkvctl range --prefix TEXT for all keys that begin with it"),
  ...flagsOf(
    "get",
    "--keys-only, --count-only, --limit, --sort-by",
    "write dkvctl range, which lists keys and has this flag"
  ),
  ...flagsOf("get, range", "--from-key", "write dkvctl range FROM"),
  ...flagsOf("get, range", "--order", "write dkvctl range --reverse"),
  ...flagsOf("get, range, get-many, hash", "--rev", "write --revision"),
  ...flagsOf(
    "get, range, get-many, txn",
    "--consistency",
    "reads are linearizable; write --stale for a serializable one"
  ),
  "get --print-value-only": "leave it out, because get prints only the value",
  "get --detailed": "write -w json",
  "get ...": "to list several keys, write dkvctl range FROM TO, or dkvctl get-many KEY KEY",
  ...flagsOf(
    "delete, range, watch, export",
    "--prefix, --recurse",
    "write --prefix TEXT, with the text after the flag"
  ),
  ...flagsOf("set, delete", "--cas, --modify-index", "write --if-revision REVISION"),
  "set --ignore-value": "write --keep-value",
  "set --ignore-lease": "write --keep-lease",
  "increment --by": "write the number after the key: dkvctl increment KEY 5",
  "set ...": "for a time to live, write --ttl 30s",
  "watch --rev": "write --after with the revision before the first one that you want",
  "watch --prev-kv": "write --previous -w json",
  ...each("--command-timeout, --dial-timeout", "write --timeout"),
  ...each("--http-addr, --host, --port, --p, -h ...", "write --endpoint HOST:PORT"),
  "--token": "write --login-token",
  "--hex": "write --base64"
}

/** What to add to a message if a key that was not found looks like a pattern or a folder. */
export const ifPattern = (key: string, command: "range" | "delete"): string =>
  /[^*]\*+$|\/$/.test(key)
    ? `: for all keys that begin with it, write dkvctl ${command} --prefix ${Arguments.quote(key.replace(/\*+$/, ""))}`
    : ""
