import { assert, describe, it } from "@effect/vitest"
import { Bytes, LeaseId, LockKeys, TransactionCodec } from "../src/index.ts"

describe("the id of a lease", () => {
  it("is parsed into its normal form", () => {
    const texts = ["0", "7", "4503599627370495", "4503599627370496", "-5", "-9223372036854775808"]
    assert.deepStrictEqual(texts.map(LeaseId.parse), [0, 7, 2 ** 52 - 1, 2n ** 52n, -5n, -(2n ** 63n)])
    for (const text of ["", "-", "1.5", "0x10", " 1", "9223372036854775808"]) {
      assert.isUndefined(LeaseId.parse(text), text)
    }
  })

  it("has a number that older clients can read, but not use", () => {
    for (const id of [-1n, -(2n ** 63n), 2n ** 52n, 2n ** 63n - 1n]) {
      const number = LeaseId.numberOf(id)
      assert.isTrue(Number.isSafeInteger(number) && number > 0 && !LeaseId.isValid(number), `${id}`)
    }
  })

  it("is malformed with the tag of a wide id, if it is none", () => {
    const read = (id: string) => TransactionCodec.read(new Bytes.Reader(Buffer.from(`0000000110${id}0000`, "hex")))
    assert.deepStrictEqual(read("0010000000000000")?.success, [{ _tag: "Revoke", id: 2n ** 52n }])
    assert.isUndefined(read("000fffffffffffff"))
  })

  it("names a place in the queue of a lock, as etcd's clients write it", () => {
    const isPlace = (key: string, id: bigint) =>
      LockKeys.isPlace(2, LeaseId.withWide({ key: Bytes.utf8(key), lease: LeaseId.numberOf(id) }, id))
    assert.isTrue(isPlace("a/694d7a3b2c1e0f05", 0x694d7a3b2c1e0f05n))
    assert.isFalse(isPlace("a/694d7a3b2c1e0f05", 0x694d7a3b2c1e0f06n))
    assert.deepStrictEqual(["a/-15", "a/-15-2", "a/15", "a/b/-15"].map((key) => isPlace(key, -21n)), [
      true,
      true,
      false,
      false
    ])
  })
})
