/** The answers that a real server seldom gives. `Minio.long.test.ts` has the usual ones. */
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Fiber, Redacted } from "effect"
import { TestClock } from "effect/testing"
import * as Http from "node:http"
import type { AddressInfo } from "node:net"
import { inspect } from "node:util"
import * as Archive from "../../../src/archive/Archive.ts"
import * as S3Access from "../../../src/archive/buckets/S3Access.ts"
import * as S3Bucket from "../../../src/archive/buckets/S3Bucket.ts"
import * as S3Request from "../../../src/archive/buckets/S3Request.ts"
import { bytesOf } from "./Contract.ts"

const secrets = { AWS_ACCESS_KEY_ID: "the-id", AWS_SECRET_ACCESS_KEY: "the-secret", AWS_SESSION_TOKEN: "the-token" }

const accessOf = (env: Record<string, string>) =>
  Effect.provideService(S3Access.fromVariables, ConfigProvider.ConfigProvider, ConfigProvider.fromEnv({ env }))

type Reply = readonly [status: number, body?: string, headers?: object] | ((response: Http.ServerResponse) => void)

/** A bucket whose server gives these replies, one for each request. */
const replying = Effect.fnUntraced(function*(...replies: Array<Reply>) {
  const requests: Array<Http.IncomingMessage> = []
  const server = Http.createServer((request, response) =>
    void request.resume().on("end", () => {
      const reply = replies[requests.push(request) - 1] ?? [500]
      if (typeof reply === "function") reply(response)
      else response.writeHead(reply[0], { ...reply[2] }).end(reply[1])
    })
  )
  yield* Effect.acquireRelease(
    Effect.callback<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
    () => Effect.sync(() => server.close().closeAllConnections())
  )
  const access = yield* accessOf({
    ...secrets,
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}/s3/`
  })
  const bucket = S3Bucket.make({ _tag: "S3", url: "s3://backups/shop", bucket: "backups", prefix: "shop/" }, access)
  return { bucket, requests }
})

const error = (code: string): string =>
  `<Error><Code>${code}</Code><Message>${Object.values(secrets)}</Message></Error>`

const page = (names: ReadonlyArray<string>, token?: string): string =>
  `<ListBucketResult><IsTruncated>${token !== undefined}</IsTruncated>${
    token === undefined ? "" : `<NextContinuationToken>${token}</NextContinuationToken>`
  }${
    names.map((name) =>
      `<Contents><Key>shop/${name}</Key><LastModified>2001-01-01T00:00:00.000Z</LastModified></Contents>`
    )
      .join("")
  }</ListBucketResult>`

const date = { date: "Mon, 01 Jan 2001 00:00:30 GMT" }

const first = { prefix: "log/", limit: 1 }

const close: Reply = (response) => response.destroy()

it.live("a create is conditional, and is tried again after a conflict", () =>
  Effect.gen(function*() {
    const { bucket, requests } = yield* replying([409], [200], [409], [412], [409], [409], [409], [409])
    assert.isTrue(yield* bucket.create("a", bytesOf("a")))
    assert.isFalse(yield* bucket.create("a", bytesOf("a")))
    assert.include((yield* Effect.flip(bucket.create("a", bytesOf("a")))).message, "409")
    for (const { headers, url } of requests) {
      assert.deepStrictEqual(
        [url, headers["if-none-match"], headers["x-amz-security-token"]],
        ["/s3/backups/shop/a", "*", "the-token"]
      )
    }
  }))

it.effect("a request on a closed connection is sent once more", () =>
  Effect.gen(function*() {
    const { bucket, requests } = yield* replying(close, [200], close, close)
    assert.isTrue(yield* bucket.create("a", bytesOf("a")))
    assert.include((yield* Effect.flip(bucket.get("a"))).message, "has not answered")
    assert.lengthOf(requests, 4)
  }))

it.effect.each([false, true])(
  "a request ends if its server hangs (in the body: %s)",
  (isInBody) =>
    Effect.gen(function*() {
      const arrived = Promise.withResolvers<void>()
      const closed = Promise.withResolvers<void>()
      const { bucket } = yield* replying((response) => {
        if (isInBody) response.writeHead(200, { "content-length": 2 }).write("a")
        response.on("close", closed.resolve)
        arrived.resolve()
      })
      const reading = yield* Effect.forkChild(Effect.flip(bucket.get("a")))
      yield* Effect.promise(() => arrived.promise)
      const passing = Effect.andThen(TestClock.withLive(Effect.sleep(50)), TestClock.adjust(S3Request.timeoutMillis(2)))
      const { message } = yield* Effect.raceFirst(Fiber.join(reading), Effect.forever(passing))
      assert.include(message, "(timeout)")
      yield* Effect.promise(() => closed.promise)
    })
)

it.effect("an age is that by the clock of the server", () =>
  Effect.gen(function*() {
    const { bucket } = yield* replying([200, page(["log/1"]), date])
    assert.deepStrictEqual(yield* bucket.list(first), [{ name: "log/1", ageMillis: 30_000 }])
  }))

it.effect("a list goes on after an empty page, and after the mark of a folder", () =>
  Effect.gen(function*() {
    const { bucket, requests } = yield* replying(
      [200, page([], "a&amp;&#43;b"), date],
      [200, page(["log/"], "c"), date],
      [200, page(["log/1"], "d"), date]
    )
    assert.deepStrictEqual((yield* bucket.list(first)).map(({ name }) => name), ["log/1"])
    assert.deepStrictEqual(requests.map(({ url }) => url!.split("continuation-token=")[1]), [
      undefined,
      "a%26%2Bb",
      "c"
    ])
  }))

it.effect.each<readonly [string, Reply]>([
  ["a missing bucket", [404, error("NoSuchBucket")]],
  ["a page of a proxy", [200, "<html></html>"]],
  ["a cut list", [200, page([]).slice(0, -5)]],
  ["a list without its rest", [200, page([], "")]],
  ["a list without a date", (response) => Object.assign(response, { sendDate: false }).end(page(["log/1"]))]
])(
  "%s does not look like an unused bucket",
  ([, reply]) => Effect.flatMap(replying(reply), ({ bucket }) => Effect.flip(bucket.list(first)))
)

it.effect("only NoSuchKey means that an object is missing", () =>
  Effect.gen(function*() {
    const { bucket } = yield* replying([404, error("NoSuchKey")], [404, error("NoSuchBucket")], [404, "not found"])
    assert.isUndefined(yield* bucket.get("a"))
    assert.include((yield* Effect.flip(bucket.get("a"))).message, "create the bucket")
    assert.include((yield* Effect.flip(bucket.get("a"))).message, "check that DKV_BACKUP_ENDPOINT")
  }))

it.effect("no redirect is followed, and no error has the credentials or the endpoint", () =>
  Effect.gen(function*() {
    const redirect: Reply = [307, error("TemporaryRedirect"), { location: "/other" }]
    const { bucket, requests } = yield* replying(redirect, [403, error("InvalidAccessKeyId")], close, close)
    for (let count = 0; count < 3; count++) {
      assert.notMatch(inspect(yield* Effect.flip(bucket.get("a")), { depth: 9 }), /the-(id|secret|token)|127\.0\.0\.1/)
    }
    assert.notInclude(requests.map(({ url }) => url), "/other")
  }))

it.effect("the variables of AWS are read in their usual order, without their quotes", () =>
  Effect.gen(function*() {
    const general = { ...secrets, AWS_DEFAULT_REGION: "a", AWS_ENDPOINT_URL: "http://127.0.0.1:1" }
    assert.include(yield* accessOf(general), { region: "a", endpoint: "http://127.0.0.1:1" })
    const own = { AWS_REGION: "b", AWS_ENDPOINT_URL_S3: "http://127.0.0.1:2/", AWS_ACCESS_KEY_ID: `"id"\r` }
    const access = yield* accessOf({ ...general, ...own })
    assert.include(access, { region: "b", endpoint: "http://127.0.0.1:2" })
    assert.strictEqual(Redacted.value(access.credentials).accessKeyId, "id")
  }))

it.effect.each<readonly [string, string]>([
  ["DKV_BACKUP_ACCESS_KEY_ID", "hidden"],
  ["DKV_BACKUP_ENDPOINT", "hidden:9000"],
  ["AWS_SESSION_TOKEN", "hidden\nhidden"],
  ["AWS_ENDPOINT_URL", "hidden:9000"],
  ["AWS_ENDPOINT_URL", "http://hidden:hidden@127.0.0.1:1"],
  ["AWS_REGION", "hidden/hidden"]
])("%j is refused without its value", ([name, value]) =>
  Effect.gen(function*() {
    const { message } = yield* Effect.flip(accessOf({ ...secrets, [name]: value }))
    assert.include(message, name)
    assert.notInclude(message, "hidden")
  }))

it.effect("the variables of the backup win, and its keys get no session token of AWS", () =>
  Effect.gen(function*() {
    const access = yield* accessOf({
      ...secrets,
      AWS_REGION: "a",
      AWS_ENDPOINT_URL_S3: "http://127.0.0.1:1",
      DKV_BACKUP_REGION: "b",
      DKV_BACKUP_ENDPOINT: "http://127.0.0.1:2",
      DKV_BACKUP_ACCESS_KEY_ID: "id",
      DKV_BACKUP_SECRET_ACCESS_KEY: "secret"
    })
    assert.include(access, { region: "b", endpoint: "http://127.0.0.1:2" })
    assert.deepStrictEqual(Redacted.value(access.credentials), { accessKeyId: "id", secretAccessKey: "secret" })
  }))

it.effect("a put has the MD5 of its body", () =>
  Effect.gen(function*() {
    const { bucket, requests } = yield* replying([200])
    yield* bucket.create("a", bytesOf("a"))
    assert.strictEqual(requests[0]!.headers["content-md5"], "DMF1ucDxtqgxw5niaXcmYQ==")
  }))

it.effect.each<readonly [Reply, boolean]>([
  [[403, error("AccessDenied")], true],
  [[404, error("NoSuchBucket")], true],
  [[301, error("PermanentRedirect")], true],
  [[501, error("NotImplemented")], true],
  [[200, "<html></html>"], true],
  [[400, error("RequestTimeout")], false],
  [[429], false],
  [[503, error("SlowDown")], false]
])("a failure lasts unless it may pass by itself: %j", ([reply, isLasting]) =>
  Effect.gen(function*() {
    const { bucket } = yield* replying(reply)
    assert.strictEqual((yield* Effect.flip(bucket.list(first))).isLasting, isLasting)
  }))

it.effect("an endpoint that has the name of the bucket is named, and gets no object", () =>
  Effect.gen(function*() {
    const { bucket, requests } = yield* replying([404, error("NoSuchKey")])
    const { message } = yield* Effect.flip(Archive.checkServer(Archive.make(bucket)))
    assert.include(message, "the endpoint already names a bucket")
    assert.deepStrictEqual(requests.map(({ method }) => method), ["GET"])
  }))

it("without an endpoint, a bucket is in Amazon S3", () => {
  const urlOf = (bucket: string) => S3Access.urlOf({ endpoint: undefined, region: "eu-west-1" }, bucket)
  assert.strictEqual(urlOf("backups"), "https://backups.s3.eu-west-1.amazonaws.com")
  assert.strictEqual(urlOf("our.backups"), "https://s3.eu-west-1.amazonaws.com/our.backups")
})
