/**
 * The vitest configuration for `nx test`. The timeouts are much longer than expected, so that tests do not fail on a
 * slow machine.
 */
import { fileURLToPath } from "node:url"
import FailedTests, { failedTestsPath } from "./FailedTests.mjs"

export default {
  test: {
    include: ["test/**/*.test.ts"],
    // The files of a project share their modules. Loading them again costs a second for each file.
    isolate: false,
    testTimeout: 120_000,
    hookTimeout: 120_000,
    teardownTimeout: 30_000,
    reporters: ["default", new FailedTests({ path: failedTestsPath })]
  },
  cacheDir: fileURLToPath(new URL("../../.nx/vitest", import.meta.url))
}
