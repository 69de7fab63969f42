/** `/v1/folder`: keys as a tree. */
import { assert, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { served } from "@dkv/fixtures/TcpMember"
import { webOf } from "@dkv/testing/Web"
import * as Folders from "../../src/backend/keys/Folders.ts"

/** A string has one character for each byte. */
const nameOf = ({ folder, folderBase64, kv }: any): string => folder ?? kv?.key ?? atob(folderBase64 ?? kv.keyBase64)

const expected = (keys: ReadonlyArray<string>, prefix: string): ReadonlyArray<string> => [
  ...new Set(
    keys.filter((key) => key.startsWith(prefix)).sort().map((key) =>
      key.slice(0, key.indexOf("/", prefix.length) + 1 || undefined)
    )
  )
]

it.live("the pages of a folder have each key and each folder once, for any bytes and any size of page", () =>
  Effect.gen(function*() {
    const { ok } = yield* webOf(yield* served)
    // The slash, its two neighbours, and the first and the last byte.
    const letters = ["/", ".", "0", "\x00", "\xff"]
    const letter = Effect.map(Random.nextIntBetween(0, letters.length - 1), (at) => letters[at]!)
    const key = Effect.flatMap(Random.nextIntBetween(1, 5), (length) => Effect.replicateEffect(letter, length))
    const keys = [
      ...new Set((yield* Random.withSeed(Effect.replicateEffect(key, 300), 1)).map((each) => each.join("")))
    ]
    const query = (name: string, text: string) => `${name}Base64=${encodeURIComponent(btoa(text))}`
    yield* Effect.promise(async () => {
      await ok("POST /v1/txn", { then: keys.map((key) => ({ put: { keyBase64: btoa(key), value: "v" } })) })
      for (const prefix of ["", "/", "//", ".", "0/", "\xff", "\xff/", "\x00", "none/"]) {
        for (const limit of [1, 7, 1000]) {
          const names: Array<string> = []
          for (let more = true; more;) {
            const page = await ok(
              `GET /v1/folder?${query("prefix", prefix)}&${query("after", names.at(-1) ?? "")}&limit=${limit}`
            )
            assert.isTrue(page.more ? page.entries.length === limit : page.entries.length > 0 || names.length === 0)
            names.push(...page.entries.map(nameOf))
            more = page.more
          }
          assert.deepStrictEqual(names, expected(keys, prefix), `${JSON.stringify(prefix)} ${limit}`)
        }
      }
      const namesAfter = async (after: string) =>
        (await ok(`GET /v1/folder?prefix=0/&after=${after}&limit=1000`)).entries.map(nameOf)
      assert.deepStrictEqual(await namesAfter("..../"), expected(keys, "0/"))
      assert.deepStrictEqual(await namesAfter("zzz/"), [])
    })
  }))

it.effect("a page reads at one revision, and hardly more keys than it has entries, however large its folders are", () =>
  Effect.gen(function*() {
    const numbers = (count: number) => Array.from({ length: count }, (_, at) => String(at).padStart(4, "0"))
    const all = [
      ...numbers(20).flatMap((folder) => numbers(1000).map((key) => `${folder}/${key}`)),
      ...numbers(1000).map((key) => `k${key}`)
    ]
    const reads: Array<{ readonly keys: number; readonly revision: number | undefined }> = []
    const keys: any = {
      run: ({ details, key, limit }: any) =>
        Effect.sync(() => {
          const rest = all.filter((each) => each >= Buffer.from(key).toString())
          reads.push({ keys: Math.min(limit, rest.length), revision: details.revision })
          return {
            revision: 6 + reads.length,
            more: rest.length > limit,
            kvs: rest.slice(0, limit).map((key) => ({ key: Buffer.from(key) }))
          }
        })
    }
    const { entries, more, revision } = yield* Folders.list(keys, keys, { prefix: new Uint8Array(0), limit: 100 })
    assert.deepStrictEqual([entries.length, more, revision], [100, true, 7])
    assert.strictEqual(reads.reduce((sum, { keys }) => sum + keys, 0), 101)
    assert.isAtMost(reads.length, 20 + 7)
    assert.isTrue(reads.slice(1).every((read) => read.revision === 7))
  }))
