/** The commands behind the npm scripts of the root. */

const ci = process.env.CI !== undefined && process.env.CI !== "" && process.env.CI !== "false"
const nxArguments = ["--output-style=stream", ...(ci ? ["--skip-nx-cache"] : [])]

/** Tests of processes often wait, so three projects at a time keep two cores busy. */
const testsOf = (...selection) => ({
  native: true,
  tests: true,
  commands: [["nx", "run-many", "--targets=test", "--parallel=3", ...selection, ...nxArguments]]
})

const sim = ["node", "tools/simulator/src/main.ts"]
const testPackage = ["node", "tools/installation/src/main.ts"]

/**
 * A task is a sequence of commands. The arguments of the script are passed to the last one. `native`: the task needs
 * RocksDB. `tests`: the times and the failed tests are listed at the end. `withDefaults` completes the arguments.
 */
export const tasks = {
  start: { native: true, commands: [["node", "tools/cluster/src/main.ts"]] },
  test: testsOf(),
  "test-package": { native: true, commands: [testPackage] },
  check: {
    native: false,
    commands: [[
      "nx",
      "run-many",
      "--targets=format,boundaries,lint,typecheck,planted",
      "--nx-bail=false",
      ...nxArguments
    ]]
  },
  fix: {
    native: false,
    commands: [["node", "tools/workspace/src/main.ts", "fix"], ["oxlint", "--fix", "."], ["dprint", "fmt"]]
  },
  build: { native: false, commands: [["nx", "run-many", "--targets=build", ...nxArguments]] },
  bench: { native: true, commands: [["node", "tools/bench/src/main.ts"]] },
  soak: { native: true, commands: [["node", "tools/bench/src/soak/main.ts"]] },
  sim: { native: false, commands: [sim] },
  "test:long": {
    native: true,
    tests: true,
    commands: [
      ["nx", "run-many", "--targets=test-long", ...nxArguments],
      [...sim, "--seeds=120"],
      [...sim, "--gossip", "--seeds=30"],
      testPackage
    ]
  },
  "test:etcd-users": { native: true, commands: [["node", "tools/etcd-users/src/main.ts"]] },
  unit: testsOf("--projects=tag:kind:libs", "--exclude=testkit"),
  integration: testsOf("--projects=testkit,tag:kind:apps,tag:kind:tools"),
  "coverage:seeds": { native: true, commands: [["node", "tools/workspace/src/coverage.ts"]] },
  protos: { native: false, commands: [["node", "tools/workspace/protos.mjs"]] },
  certs: {
    native: false,
    commands: [["dkvctl", "cert", "create"]],
    withDefaults: (given) => [
      ...given.some((word) => /^--dir(=|$)/.test(word)) ? [] : ["--dir=.data/certs"],
      ...given.some((word) => /^[^-].*=/.test(word)) ? [] : ["dkv-0=localhost", "dkv-1=localhost", "dkv-2=localhost"],
      ...given
    ]
  },
  "pack-client": { native: false, commands: [["node", "tools/workspace/packClient.mjs"]] },
  clean: { native: false, commands: [["node", "tools/workspace/src/main.ts", "clean"]] }
}
