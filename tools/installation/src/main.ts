/**
 * Installs the package `dkv` as users do, outside the clone and under the oldest Node that it supports, and uses it.
 *
 *     npm run test-package           all parts
 *     npm run test-package -- docs   one part
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import * as Check from "./Check.ts"
import * as Parts from "./Parts.ts"
import * as Site from "./site/Site.ts"

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(Parts.all)
if (!names.every((name) => Object.hasOwn(Parts.all, name))) {
  console.error(`usage: npm run test-package [-- PART...]\nparts: ${Object.keys(Parts.all).join(", ")}`)
  process.exit(2)
}
const checks = new Set(names.flatMap((name) => Parts.all[name]!))
const report = await Check.runAll(checks, await Site.make())
const path = process.env.TEST_REPORT
if (path !== undefined) {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, JSON.stringify(report))
}
process.exitCode = report.failed.length === 0 ? 0 : 1
