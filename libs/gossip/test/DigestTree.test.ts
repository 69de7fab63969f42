import { assert, it } from "@effect/vitest"
import { sha256 } from "../src/Bytes.ts"
import * as Value from "../src/grants/Value.ts"
import { DigestTree, type Entry, whole } from "../src/tree/DigestTree.ts"
import { alice, dice, root, signed, start } from "./signing.ts"

const digestOf = (entries: Iterable<Entry>) => {
  const tree = new DigestTree()
  for (const entry of entries) tree.set(entry)
  return tree.digest()
}

it("the digest depends on the content, not on its history", () => {
  const roll = dice(4)
  for (const names of [32, 520]) {
    const tree = new DigestTree()
    for (let step = 0; step < 4000; step++) {
      const name = `/${roll(names)}`
      if (roll(2) === 0) tree.delete(name)
      else tree.set({ name, hash: sha256(name + step) })
      if (step % 40 === 0) assert.strictEqual(tree.digest(), digestOf([...tree.entries.values()].reverse()))
    }
  }
})

it("key, value, time, delete mark and signer each change the digest", () => {
  const values = [
    signed(root, "/a", ""),
    signed(root, "/b", ""),
    signed(root, "/a", "x"),
    signed(root, "/a", "", [], start + 1),
    signed(root, "/a", undefined),
    signed(alice, "/a", "")
  ]
  assert.strictEqual(new Set(values.map((value) => digestOf([{ name: value.key, hash: Value.hashOf(value) }]))).size, 6)
})

it("a listing gives each unchanged entry once, although its leaf is written meanwhile", () => {
  const tree = new DigestTree()
  const set = (name: string) => tree.set({ name, hash: sha256(name) })
  for (const name of "abcd") set(name)
  const listed = Array.from(tree.entriesAt(whole).take(8), ({ name }) => (set(`${name} again`), name))
  assert.sameMembers(listed, [..."abcd"])
})

it("a write hashes one leaf again, not the tree", () => {
  const tree = new DigestTree()
  let reads = 0
  const entry = (name: string): Entry => ({
    name,
    get hash() {
      reads++
      return sha256(name)
    }
  })
  for (let at = 0; at < 5000; at++) tree.set(entry(`/${at}`))
  tree.digest()
  reads = 0
  tree.set(entry("/7"))
  tree.digest()
  assert.isAtMost(reads, 16)
})
