/**
 * Installs the package `dkv` as users do, outside the clone and under the oldest Node that it supports, and uses it.
 *
 *     npm run test-package                         the default parts
 *     npm run test-package -- docs                 one part
 *     npm run test-package -- default installers   all parts
 */
import * as Check from "./Check.ts"
import * as Parts from "./Parts.ts"
import * as Site from "./Site.ts"

const names = process.argv.length > 2 ? process.argv.slice(2) : ["default"]
if (!names.every((name) => Object.hasOwn(Parts.all, name))) {
  console.error(`usage: npm run test-package [-- PART...]\nparts: ${Object.keys(Parts.all).join(", ")}`)
  process.exit(2)
}
const checks = new Set(names.flatMap((name) => Parts.all[name]!))
process.exitCode = await Check.runAll(checks, await Site.make()) ? 0 : 1
