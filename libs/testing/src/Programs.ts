/** The programs that some tests need besides Node, npm, git and the basic tools of a shell. `.ci/run` installs them all. */
// @effect-diagnostics processEnv:off
import { accessSync, constants } from "node:fs"
import { delimiter, resolve } from "node:path"

/** The package that has each program. It is one of Debian, unless it names its source. */
export const packages = {
  cc: "gcc",
  chromium: "chromium",
  curl: "curl",
  etcd: "etcd-server",
  etcdctl: "etcd-client",
  h2load: "nghttp2-client",
  initdb: "postgresql",
  minio: "conda-forge: minio-server",
  openssl: "openssl",
  perl: "perl-base",
  postgres: "postgresql",
  prometheus: "prometheus",
  promtool: "prometheus",
  ps: "procps",
  psql: "postgresql-client",
  script: "bsdutils",
  "systemd-analyze": "systemd"
} as const

export type Program = keyof typeof packages

/** The context that vitest passes to a test and to `beforeEach`. */
export interface Skippable {
  readonly skip: (reason: string) => never
}

/** Whether a test fails if this machine lacks what it needs. `.ci/run` sets the variable. */
export const isStrict = (): boolean => process.env.TEST_STRICT === "1"

/** Skips the test if a program is missing, and the end of the run lists it. In a strict run, the test fails instead. */
export const need = (test: Skippable, ...programs: ReadonlyArray<Program>): void => {
  const missing = programs.filter((program) => find(program) === undefined)
  if (missing.length === 0) return
  const reason = `needs ${missing.map((each) => `${each} (${packageOf(each)})`).join(" and ")} on the PATH`
  if (isStrict()) throw new Error(`this test ${reason}`)
  test.skip(reason)
}

const packageOf = (program: Program): string =>
  packages[program].includes(":") ? packages[program] : `Debian: ${packages[program]}`

/** Returns the file of a program. The variable `CHROMIUM` names a browser that is not on the PATH. */
export const find = (program: Program): string | undefined => {
  const { CHROMIUM, PATH = "" } = process.env
  const browsers = CHROMIUM ? [CHROMIUM] : ["chromium", "chromium-browser", "google-chrome"]
  return (program === "chromium" ? browsers : [program])
    .flatMap((name) => PATH.split(delimiter).map((folder) => resolve(folder, name)))
    .find(isExecutable)
}

const isExecutable = (file: string): boolean => {
  try {
    accessSync(file, constants.X_OK)
    return true
  } catch {
    return false
  }
}
