import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import { inspect } from "node:util"
import * as MemberConfig from "../../src/config/MemberConfig.ts"
import * as NodeArchive from "../../src/node/NodeArchive.ts"

const from = (env: Record<string, string>) => MemberConfig.config.parse(ConfigProvider.fromEnv({ env }))

const key = "hidden-0123456789-0123456789-012"
const withKey = { DKV_BACKUP_URL: "s3://backups/shop", DKV_BACKUP_KEY: key }

const temporary = Effect.acquireRelease(
  Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-settings-"))),
  (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
)

it.effect.each<readonly [string, string]>([
  ["S3://backups/a/b/", "s3://backups/a/b"],
  ["s3://our.backups", "s3://our.backups"],
  ["file:/mnt/a b/", "file:///mnt/a%20b"],
  ["file:///var/data-backup", "file:///var/data-backup"]
])(
  "a URL gets its usual form: %j",
  ([DKV_BACKUP_URL, url]) =>
    Effect.map(
      from({ DKV_BACKUP_URL, DKV_DATA_DIR: "/var/data" }),
      ({ backupUrl }) => assert.strictEqual(backupUrl, url)
    )
)

it.effect("the settings can be written as variables, and never show the key", () =>
  Effect.gen(function*() {
    const config = yield* from({ ...withKey, DKV_BACKUP_WINDOW: "30d" })
    assert.include(MemberConfig.toVariables(config), { ...withKey, DKV_BACKUP_WINDOW: "2592000000ms" })
    assert.notInclude(inspect(config, { depth: 9 }) + JSON.stringify(config), "hidden")
  }))

it.effect.each<readonly [string, string, string]>([
  ["DKV_BACKUP_URL", "https://backups.s3.amazonaws.com/shop?token=hidden", "is the address of a server"],
  ["DKV_BACKUP_URL", "s3://backups.s3.eu-west-1.amazonaws.com/shop", "has a server in place of the bucket"],
  ["DKV_BACKUP_URL", "s3://minio:9000/backups", "has a server in place of the bucket"],
  ["DKV_BACKUP_URL", "s3://id:hidden/hidden@backups/shop", "has credentials"],
  ["DKV_BACKUP_URL", "s3://backups?secret=hidden", "has a query"],
  ["DKV_BACKUP_URL", "s3://Backups", "no valid name of a bucket"],
  ["DKV_BACKUP_URL", "s3://backups--usw2-az1--x-s3", "lists have no order"],
  ["DKV_BACKUP_URL", "s3://backups/${STAGE}", "Variables are not expanded"],
  ["DKV_BACKUP_URL", "s3://backups/../shop", "prefix that is not valid"],
  ["DKV_BACKUP_URL", "/mnt/backups", "is a path: write file:///mnt/backups"],
  ["DKV_BACKUP_URL", "backups/shop", "is no URL of a backup"],
  ["DKV_BACKUP_URL", "file://mnt/backups", "needs the full path"],
  ["DKV_BACKUP_URL", "file:backups", "needs the full path"],
  ["DKV_BACKUP_URL", "file:///mnt/a#1", "not valid in a URL"],
  ["DKV_BACKUP_URL", `file://${Path.resolve("data")}`, "would be lost with the data directory"],
  ["DKV_BACKUP_URL", `file://${Path.resolve("data/..a")}`, "would be lost with the data directory"],
  ["DKV_BACKUP_URL", "", "DKV_BACKUP_KEY has no effect without DKV_BACKUP_URL"],
  ["DKV_BACKUP_KEY", key.slice(0, -1), "fewer than 32 characters"],
  ["DKV_BACKUP_KEY_FILE", "key", "both give a key"],
  ["DKV_BACKUP_WINDOW", "7", "no time from 1 hour up"],
  ["DKV_BACKUP_WINDOW", "6m", "no time from 1 hour up"],
  ["DKV_BACKUP_DIR", "s3://backups", "write that URL in DKV_BACKUP_URL"]
])("%j is refused without a secret", ([name, value, why]) =>
  Effect.gen(function*() {
    const error = yield* Effect.flip(from({ ...withKey, [name]: value }))
    assert.include(error.message, why)
    assert.notMatch(inspect(error, { depth: 9 }), /hidden/)
  }))

it("the key is refused as a flag", () => {
  const typed = {
    backupUrl: { text: "s3://backups", from: "--backup-url" },
    backupKey: { text: key, from: "--backup-key" }
  }
  assert.include(inspect(MemberConfig.fromTyped(typed)), "would show the key")
})

it.effect("a file gives the same key as the option, and must have a long line of text", () =>
  Effect.gen(function*() {
    const root = yield* temporary
    const options = { backupUrl: `file://${root}`, backupKeyFile: `${root}/key` }
    yield* (yield* NodeArchive.open({ backupUrl: options.backupUrl, backupKey: key }))!.create(
      "a",
      Buffer.from("plain")
    )
    assert.notInclude(Fs.readFileSync(`${root}/a`, "latin1"), "plain")
    assert.include((yield* Effect.flip(NodeArchive.open(options))).message, "cannot be read (ENOENT)")
    for (const [content, why] of [["", "fewer than 32"], [Buffer.alloc(64, 0xff), "not one line of text"]] as const) {
      Fs.writeFileSync(options.backupKeyFile, content)
      assert.include((yield* Effect.flip(NodeArchive.open(options))).message, why)
    }
    Fs.writeFileSync(options.backupKeyFile, `${key}\r\n`)
    assert.strictEqual(Buffer.from(yield* (yield* NodeArchive.open(options))!.get("a")).toString(), "plain")
  }))

it.effect("a link does not hide that the backup is inside the data directory", () =>
  Effect.gen(function*() {
    const root = yield* temporary
    Fs.mkdirSync(`${root}/disk/backup`, { recursive: true })
    Fs.symlinkSync("disk", `${root}/data`)
    const opening = NodeArchive.open({ backupUrl: `file://${root}/disk/backup`, dataDirectory: `${root}/data` })
    assert.include((yield* Effect.flip(opening)).message, "would be lost with the data directory")
  }))
