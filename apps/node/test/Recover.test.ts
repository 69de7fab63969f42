import { assert, it } from "@effect/vitest"
import { price } from "../src/Recover.ts"

it.each([
  [20, undefined],
  [21, "Entry 21 of the log takes effect"],
  [22, "Entries 21 to 22 of the log take effect"]
])("recover names the entries after the 20th, if the log ends with entry %i", (lastIndex, line) => {
  const configuration = { members: [], voters: ["1"], outgoing: [] }
  const survivor = { name: "db1", memberId: "1", inspection: { applied: { index: 20 }, lastIndex, configuration } }
  assert.strictEqual(/Entr.* effect/.exec(price(survivor as never))?.[0], line)
})
