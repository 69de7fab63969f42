import { assert, it } from "@effect/vitest"
import { Result } from "effect"
import * as RestoreTarget from "../src/RestoreTarget.ts"

const now = Date.parse("2030-03-05T12:00Z")

const of = (to?: string, toRevision?: string) => Result.merge(RestoreTarget.of({ to, toRevision }, now))

it.each([
  ["2030-03-01T09:00+01:00", "2030-03-01T08:00Z"],
  ["2030-03-01 09:00:30 -0130", "2030-03-01T10:30:30Z"],
  ["2030-03-01T09:00:30.250Z", "2030-03-01T09:00:30.250Z"],
  ["2030-03-01 09:00 UTC", "2030-03-01T09:00Z"],
  ["2030-03-01 09:00:30.250123+00", "2030-03-01T09:00:30.250Z"],
  ["2030-03-01 09:00:30-05", "2030-03-01T14:00:30Z"],
  ["10m", "2030-03-05T11:50Z"],
  ["2 days ago", "2030-03-03T12:00Z"]
])("--to %s is %s", (to, at) => assert.deepStrictEqual(of(to), { at: Date.parse(at) }))

it.each([
  ["2030-03-01T09:00", undefined, "has no time zone"],
  ["2030-03-01", undefined, "is no time"],
  ["09:00", undefined, "is no time"],
  ["1898586000", undefined, "is no time"],
  ["", undefined, "is no time"],
  ["2030-02-30T09:00Z", undefined, "does not exist"],
  ["2030-03-01T25:00Z", undefined, "does not exist"],
  ["2030-03-05T12:01Z", undefined, "is in the future"],
  ["10m", "7", "contradicts"],
  [undefined, "", "is no revision"],
  [undefined, "1e3", "is no revision"]
])("--to %s with --to-revision %s is refused", (to, revision, why) => assert.include(of(to, revision), why))
