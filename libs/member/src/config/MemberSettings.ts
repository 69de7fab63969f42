/**
 * The settings of the program `dkv`. Its flags, its variables and `MemberConfig` all come from this one description. It
 * has only strings; `MemberConfig` interprets the values.
 */

/**
 * The type of a value:
 *
 * - `text`: one line.
 * - `file`, `directory`: a path. A leading `~` is the home directory.
 * - `address`: `HOST:PORT`.
 * - `list`: items separated by commas. The flag can be repeated.
 * - `switch`: true or false. The flag alone means true.
 * - `time`: `500ms`, `5s`, `1m`. A number alone means milliseconds.
 * - `count`: a whole number.
 * - `bytes`: `500MB`, `64MiB`. A number alone means bytes.
 * - `choice`: one of `choices`.
 * - `secret`: one line. Only its variable can set it, because all users of a machine see the flags of a process.
 */
export type SettingType =
  | "text"
  | "file"
  | "directory"
  | "address"
  | "list"
  | "switch"
  | "time"
  | "count"
  | "bytes"
  | "choice"
  | "secret"

export interface Setting {
  /** Without the two dashes. */
  readonly flag: string
  readonly variable: string
  readonly type: SettingType
  /** The placeholder for the value in the help. */
  readonly metavar: string
  /** The default as typed. Absent if there is none, or if it depends on other settings. */
  readonly default?: string
  readonly choices?: ReadonlyArray<string>
  readonly description: string
}

export const logLevels = ["trace", "debug", "info", "warn", "error", "none"] as const

export const logFormats = ["text", "json"] as const

const file = (flag: string, variable: string, description: string): Setting => ({
  flag,
  variable,
  type: "file",
  metavar: "FILE",
  description
})

/** All settings, in the order of the help. */
export const settings = {
  name: {
    flag: "name",
    variable: "DKV_NAME",
    type: "text",
    metavar: "NAME",
    description: "Unique name of this member; keep it for the life of the data directory"
  },
  advertiseNodes: {
    flag: "advertise-nodes",
    variable: "DKV_ADVERTISE_NODES",
    type: "list",
    metavar: "NAME=HOST:PORT",
    description: "Address at which clients reach this member; all members can have the same list"
  },
  listenPeerAddress: {
    flag: "listen-peer-address",
    variable: "DKV_LISTEN_PEER_ADDRESS",
    type: "address",
    metavar: "HOST:PORT",
    default: ":2380",
    description:
      "Address to listen on for the other members, or unix:/PATH. If all members are on loopback, a port alone is there too, " +
      "and a member without this flag listens at its address in --initial-cluster"
  },
  listenClientAddress: {
    flag: "listen-client-address",
    variable: "DKV_LISTEN_CLIENT_ADDRESS",
    type: "address",
    metavar: "HOST:PORT",
    default: ":3000",
    description:
      "Addresses to listen on for clients, separated by commas; one may be the peer address; a port alone is on loopback if all members are"
  },
  listenPlainAddress: {
    flag: "listen-plain-address",
    variable: "DKV_LISTEN_PLAIN_ADDRESS",
    type: "list",
    metavar: "HOST:PORT",
    description: "More addresses for clients, without TLS even if the others have it; a port alone is on loopback only"
  },
  listenHealthAddress: {
    flag: "listen-health-address",
    variable: "DKV_LISTEN_HEALTH_ADDRESS",
    type: "address",
    metavar: "HOST:PORT",
    description:
      "Address of a port without TLS for probes; it serves only /livez, /readyz, /health, /version and /metrics"
  },
  allowOrigin: {
    flag: "allow-origin",
    variable: "DKV_ALLOW_ORIGIN",
    type: "list",
    metavar: "SCHEME://HOST[:PORT]",
    description: "Web sites whose pages may call this member from a browser, or * for all"
  },
  console: {
    flag: "console",
    variable: "DKV_CONSOLE",
    type: "switch",
    metavar: "true|false",
    default: "true",
    description: "Serve the console at /ui of the client port. It is on by default, and --no-console turns it off"
  },
  initialCluster: {
    flag: "initial-cluster",
    variable: "DKV_INITIAL_CLUSTER",
    type: "list",
    metavar: "NAME=HOST:PORT",
    description:
      "All founding members with their peer addresses, in the same order on each member; the first one founds the cluster. " +
      "Without it, this member is a cluster of one"
  },
  initialClusterState: {
    flag: "initial-cluster-state",
    variable: "DKV_INITIAL_CLUSTER_STATE",
    type: "choice",
    metavar: "new|existing",
    default: "new",
    choices: ["new", "existing"],
    description:
      "new: found the cluster, or join it if it runs; existing: wait for `dkvctl member-join`, unless a running member lists this one"
  },
  join: {
    flag: "join",
    variable: "DKV_JOIN",
    type: "list",
    metavar: "HOST:PORT",
    description:
      "Peer addresses of members of a running cluster. On its first start, this member asks them to let it in, and becomes a voter once it has caught up"
  },
  witness: {
    flag: "witness",
    variable: "DKV_WITNESS",
    type: "switch",
    metavar: "true|false",
    default: "false",
    description:
      "Vote and acknowledge, but hold no data and never lead: a third vote without a third copy. Cannot change for the life of the data directory; " +
      "at least one founding member must hold data"
  },
  certsDir: {
    flag: "certs-dir",
    variable: "DKV_CERTS_DIR",
    type: "directory",
    metavar: "DIRECTORY",
    description: "Certificates of this member from `dkvctl cert create`, in place of the single files"
  },
  peerCertFile: file("peer-cert-file", "DKV_PEER_CERT_FILE", "Certificate for the other members"),
  peerKeyFile: file("peer-key-file", "DKV_PEER_KEY_FILE", "Key of that certificate"),
  peerTrustedCaFile: file("peer-trusted-ca-file", "DKV_PEER_TRUSTED_CA_FILE", "CA that certifies the other members"),
  peerCertAllowedNames: {
    flag: "peer-cert-allowed-names",
    variable: "DKV_PEER_CERT_ALLOWED_NAMES",
    type: "list",
    metavar: "NAME",
    description:
      "The certificate of another member needs one of these as its common name, host name, address or URI; *.DOMAIN stands for one label"
  },
  certFile: file("cert-file", "DKV_CERT_FILE", "Certificate for clients"),
  keyFile: file("key-file", "DKV_KEY_FILE", "Key of that certificate"),
  trustedCaFile: file(
    "trusted-ca-file",
    "DKV_TRUSTED_CA_FILE",
    "CA that certifies clients; each client then needs a certificate"
  ),
  peerCrlFile: file("peer-crl-file", "DKV_PEER_CRL_FILE", "Certificates of members that their CA has revoked"),
  crlFile: file("crl-file", "DKV_CRL_FILE", "Certificates of clients that their CA has revoked"),
  clientCert: {
    flag: "client-cert",
    variable: "DKV_CLIENT_CERT",
    type: "choice",
    metavar: "required|optional",
    default: "required",
    choices: ["required", "optional"],
    description: "With --trusted-ca-file: whether clients without a certificate are refused"
  },
  peerTls: {
    flag: "peer-tls",
    variable: "DKV_PEER_TLS",
    type: "choice",
    metavar: "accept|dial|require",
    default: "require",
    choices: ["accept", "dial", "require"],
    description: "To move a running cluster to TLS, restart all members with accept, then with dial, then with require"
  },
  peerSshDir: {
    flag: "peer-ssh-dir",
    variable: "DKV_PEER_SSH_DIR",
    type: "directory",
    metavar: "DIRECTORY",
    description:
      "Use SSH between members, in place of TLS: the key of this member and authorized_keys are there, or are made"
  },
  peerSshKey: {
    flag: "peer-ssh-key",
    variable: "DKV_PEER_SSH_KEY",
    type: "choice",
    metavar: "rsa|ed25519",
    default: "rsa",
    choices: ["rsa", "ed25519"],
    description: "Type of the SSH key that is made on the first start; rsa has 4096 bits"
  },
  insecure: {
    flag: "insecure",
    variable: "DKV_INSECURE",
    type: "switch",
    metavar: "true|false",
    default: "false",
    description: "Serve other machines without TLS or SSH; anyone who reaches a port can read and change all data"
  },
  insecurePeers: {
    flag: "insecure-peers",
    variable: "DKV_INSECURE_PEERS",
    type: "switch",
    metavar: "true|false",
    default: "false",
    description: "The same for the peer port alone; anyone who reaches it can act as a member"
  },
  clientTls: {
    flag: "client-tls",
    variable: "DKV_CLIENT_TLS",
    type: "choice",
    metavar: "accept|require",
    default: "require",
    choices: ["accept", "require"],
    description: "With --cert-file: accept also serves clients without TLS, while they are moved"
  },
  dataDir: {
    flag: "data-dir",
    variable: "DKV_DATA_DIR",
    type: "directory",
    metavar: "DIRECTORY",
    default: "data",
    description: "Directory for the data of this member"
  },
  backupUrl: {
    flag: "backup-url",
    variable: "DKV_BACKUP_URL",
    type: "text",
    metavar: "URL",
    description:
      "Keep a continuous backup in s3://BUCKET/PREFIX, or in file:///PATH on another disk; the same on all members. " +
      "S3 also takes DKV_BACKUP_ACCESS_KEY_ID, DKV_BACKUP_SECRET_ACCESS_KEY, DKV_BACKUP_REGION and DKV_BACKUP_ENDPOINT"
  },
  backupKey: {
    flag: "backup-key",
    variable: "DKV_BACKUP_KEY",
    type: "secret",
    metavar: "KEY",
    description: "Encrypts the continuous backup; at least 32 random characters in hex or Base64"
  },
  backupKeyFile: file(
    "backup-key-file",
    "DKV_BACKUP_KEY_FILE",
    "Key that encrypts the continuous backup, with at least 32 random characters; or set DKV_BACKUP_KEY to the key itself"
  ),
  backupWindow: {
    flag: "backup-window",
    variable: "DKV_BACKUP_WINDOW",
    type: "time",
    metavar: "TIME",
    default: "7d",
    description: "How far back a restore from the continuous backup can go"
  },
  backupInterval: {
    flag: "backup-interval",
    variable: "DKV_BACKUP_INTERVAL",
    type: "time",
    metavar: "TIME",
    default: "0s",
    description: "Save the state this often, for `dkv restore`, and keep the last five copies; 0 means never"
  },
  backupDir: {
    flag: "backup-dir",
    variable: "DKV_BACKUP_DIR",
    type: "directory",
    metavar: "DIRECTORY",
    description: "Directory for these copies; without it, they are in backups/ of the data directory"
  },
  electionTimeout: {
    flag: "election-timeout",
    variable: "DKV_ELECTION_TIMEOUT",
    type: "time",
    metavar: "TIME",
    default: "1000ms",
    description:
      "A member starts an election after one to two times this time without a leader; the same on all members"
  },
  heartbeatInterval: {
    flag: "heartbeat-interval",
    variable: "DKV_HEARTBEAT_INTERVAL",
    type: "time",
    metavar: "TIME",
    default: "100ms",
    description: "How often the leader sends a heartbeat"
  },
  logMaxBytes: {
    flag: "log-max-bytes",
    variable: "DKV_LOG_MAX_BYTES",
    type: "bytes",
    metavar: "SIZE",
    default: "67108864",
    description:
      "When the raft log has grown by this much (64MiB, 1GB), the state is synced and old entries are removed"
  },
  logRetainEntries: {
    flag: "log-retain-entries",
    variable: "DKV_LOG_RETAIN_ENTRIES",
    type: "count",
    metavar: "COUNT",
    default: "10000",
    description:
      "Entries to keep for members that are a little behind, while the log takes at most twice --log-max-bytes; a member that is further behind gets a snapshot"
  },
  memory: {
    flag: "memory",
    variable: "DKV_MEMORY",
    type: "bytes",
    metavar: "SIZE",
    description:
      "The memory that caches and queues are sized for (512MiB, 2GB); by default the limit of the container, or else the memory of the machine"
  },
  maxTxnOps: {
    flag: "max-txn-ops",
    variable: "DKV_MAX_TXN_OPS",
    type: "count",
    metavar: "COUNT",
    default: "128",
    description: "etcd API: the most operations in a transaction, up to 1024"
  },
  maxRequestBytes: {
    flag: "max-request-bytes",
    variable: "DKV_MAX_REQUEST_BYTES",
    type: "bytes",
    metavar: "SIZE",
    default: "1572864",
    description: "etcd API: the largest change; a value never has more than 1.5MiB, nor a request more than 4MiB"
  },
  watchProgressNotifyInterval: {
    flag: "watch-progress-notify-interval",
    variable: "DKV_WATCH_PROGRESS_NOTIFY_INTERVAL",
    type: "time",
    metavar: "TIME",
    default: "5s",
    description: "etcd API: how often an idle watch gets its progress, if it asks for that"
  },
  logLevel: {
    flag: "log-level",
    variable: "DKV_LOG_LEVEL",
    type: "choice",
    metavar: logLevels.join("|"),
    default: "info",
    choices: logLevels,
    description: "Lowest level of events to log"
  },
  logFormat: {
    flag: "log-format",
    variable: "DKV_LOG_FORMAT",
    type: "choice",
    metavar: logFormats.join("|"),
    default: "text",
    choices: logFormats,
    description: "Format of the log; with json, each line of the error output is one JSON object"
  },
  otlpEndpoint: {
    flag: "otlp-endpoint",
    variable: "DKV_OTLP_ENDPOINT",
    type: "text",
    metavar: "URL",
    description: "Sends traces and metrics to this OTLP/HTTP collector, such as http://localhost:4318. " +
      "The standard OTEL_ variables work too"
  },
  forceNewCluster: {
    flag: "force-new-cluster",
    variable: "DKV_FORCE_NEW_CLUSTER",
    type: "switch",
    metavar: "true|false",
    default: "false",
    description:
      "On the first listed member: found the cluster without those that do not answer within 10 s; they are added when they start. " +
      "Only safe if they hold no data. For what etcd does with this flag, use dkv recover"
  },
  keepLevel: {
    flag: "keep-level",
    variable: "DKV_KEEP_LEVEL",
    type: "switch",
    metavar: "true|false",
    default: "false",
    description:
      "Keep the cluster at its present level, so that an upgrade can be taken back; one member with this is enough. " +
      "Start that member without it to complete the upgrade"
  },
  disableAuth: {
    flag: "disable-auth",
    variable: "DKV_DISABLE_AUTH",
    type: "switch",
    metavar: "true|false",
    default: "false",
    description:
      "Turn authorization off for the whole cluster, if no user can log in as root any more. Start one member once with this"
  },
  gossip: {
    flag: "gossip",
    variable: "DKV_GOSSIP",
    type: "switch",
    metavar: "true|false",
    default: "false",
    description: "Also keep the signed tree of `dkvctl gossip`, in gossip/ of the data directory"
  },
  gossipRootKey: {
    flag: "gossip-root-key",
    variable: "DKV_GOSSIP_ROOT_KEY",
    type: "file",
    metavar: "FILE",
    default: "root_key.pem",
    description: "The root's public key, from `dkvctl gossip keygen`"
  },
  gossipListenAddress: {
    flag: "gossip-listen-address",
    variable: "DKV_GOSSIP_LISTEN_ADDRESS",
    type: "address",
    metavar: "HOST:PORT",
    default: ":9021",
    description:
      "Address to listen on for gossip members, UDP and TCP; a port alone is loopback, or with a key ring all interfaces"
  },
  gossipAdvertiseAddress: {
    flag: "gossip-advertise-address",
    variable: "DKV_GOSSIP_ADVERTISE_ADDRESS",
    type: "address",
    metavar: "HOST[:PORT]",
    description: "Address at which gossip members reach this one, if it differs"
  },
  gossipControlAddress: {
    flag: "gossip-control-address",
    variable: "DKV_GOSSIP_CONTROL_ADDRESS",
    type: "address",
    metavar: "HOST:PORT",
    default: "127.0.0.1:9022",
    description:
      "Address to listen on for gossip clients; a port alone is loopback. Elsewhere it needs TLS, and admits only users"
  },
  gossipJoin: {
    flag: "gossip-join",
    variable: "DKV_GOSSIP_JOIN",
    type: "list",
    metavar: "HOST:PORT",
    description: "Gossip addresses of members; all members can have the same list"
  },
  gossipKeyringFile: {
    flag: "gossip-keyring-file",
    variable: "DKV_GOSSIP_KEYRING_FILE",
    type: "file",
    metavar: "FILE",
    description: "Secret keys of the gossip members, from `dkvctl gossip keyring create`"
  }
} as const satisfies Record<string, Setting>

/** Later versions may add settings. */
export type SettingKey = keyof typeof settings

export const keys = Object.keys(settings) as ReadonlyArray<SettingKey>
