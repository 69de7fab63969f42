import * as Minio from "@dkv/testing/Minio"
import * as Programs from "@dkv/testing/Programs"
import { assert, beforeEach, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import * as Archive from "../../../src/archive/Archive.ts"
import * as NodeArchive from "../../../src/node/NodeArchive.ts"
import * as Contract from "./Contract.ts"

beforeEach((test) => Programs.need(test, "minio"))

const open = (backupUrl: string, env: Minio.Variables) =>
  NodeArchive.open({ backupUrl }).pipe(
    Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnv({ env })),
    Effect.map((archive) => archive!),
    Effect.orDie
  )

Contract.check(Effect.gen(function*() {
  return (yield* open(`s3://${Minio.bucket}/env=test/shop`, yield* Minio.start)).bucket
}))

it.live("prefixes are apart, and a wrong bucket or login is named", () =>
  Effect.gen(function*() {
    const env = yield* Minio.start
    yield* Archive.checkServer(yield* open(`s3://${Minio.bucket}/shop-2`, env))
    const listOf = (url: string, others = {}) =>
      Effect.flatMap(open(url, { ...env, ...others }), ({ bucket }) => bucket.list({ prefix: "", limit: 1 }))
    assert.isEmpty(yield* listOf(`s3://${Minio.bucket}/shop`))
    assert.strictEqual((yield* listOf(`s3://${Minio.bucket}`))[0]?.name, "shop-2/README")
    assert.include((yield* Effect.flip(listOf("s3://missing"))).message, "create the bucket")
    assert.include(
      (yield* Effect.flip((yield* open("s3://missing", env)).bucket.get("a"))).message,
      "create the bucket"
    )
    for (const name of ["DKV_BACKUP_ACCESS_KEY_ID", "DKV_BACKUP_SECRET_ACCESS_KEY"]) {
      assert.include((yield* Effect.flip(listOf(`s3://${Minio.bucket}`, { [name]: "wrong" }))).message, `check ${name}`)
    }
  }), 120_000)
