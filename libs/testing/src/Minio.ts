/** A real server with the API of S3, on loopback. */
// @effect-diagnostics globalFetchInEffect:off globalFetch:off
import { Effect, Schedule, type Scope } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import * as Child from "./Child.ts"
import * as FreePorts from "./FreePorts.ts"
import * as Programs from "./Programs.ts"

export const bucket = "backups"

/** Those that lead to the server. */
export type Variables = Readonly<Record<string, string>>

const user = "test-user"
const password = "test-password"

/** Returns when the server has its empty bucket. The scope ends it, and removes its data. */
export const start: Effect.Effect<Variables, never, Scope.Scope> = Effect.gen(function*() {
  const home = yield* Effect.acquireRelease(
    Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-minio-"))),
    (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
  )
  // MinIO takes each folder of its disk for a bucket.
  Fs.mkdirSync(Path.join(home, "data", bucket), { recursive: true })
  const address = `127.0.0.1:${yield* FreePorts.one}`
  const env = {
    HOME: home,
    MINIO_ROOT_USER: user,
    MINIO_ROOT_PASSWORD: password,
    MINIO_BROWSER: "off",
    MINIO_UPDATE: "off"
  }
  const args = ["server", "--quiet", "--address", address, Path.join(home, "data")]
  const { ended } = yield* Child.start(Programs.find("minio")!, args, { env, stdio: "ignore" })
  // It refuses a request without a login only once it is ready.
  yield* Effect.tryPromise(() => fetch(`http://${address}/${bucket}/`).then((answer) => answer.text())).pipe(
    Effect.filterOrFail((text) => text.includes("AccessDenied")),
    Effect.retry(Schedule.spaced(100)),
    Effect.raceFirst(Effect.flatMap(ended, ({ code }) => Effect.die(new Error(`minio has ended with ${code}`)))),
    Effect.orDie
  )
  return {
    DKV_BACKUP_ENDPOINT: `http://${address}`,
    DKV_BACKUP_ACCESS_KEY_ID: user,
    DKV_BACKUP_SECRET_ACCESS_KEY: password,
    DKV_BACKUP_REGION: "us-east-1"
  }
})
