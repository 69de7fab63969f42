/** A user, a lease and a watch that an older `dkvctl` begins before an upgrade. All of them have to outlast it. */
import assert from "node:assert"
import * as Members from "../site/Members.ts"
import * as Shell from "../site/Shell.ts"

/** The variables with which `dkvctl` logs in as root. */
export const login: Shell.Environment = { DKVCTL_USER: "root", DKVCTL_PASSWORD: "a password for this test" }

export interface Tenants {
  /** Checks them after the upgrade. `written` are the keys that the watch must have printed. */
  readonly check: (written: ReadonlyArray<string>) => Promise<void>
  readonly stop: () => void
}

/** Turns authorization on. `dkvctl` has the endpoints among its arguments, and `options` have no login. */
export const begin = async ([name, ...flags]: Members.Command, options: Shell.Options): Promise<Tenants> => {
  const asRoot = Shell.withVariables(options, login)
  const call = (...args: ReadonlyArray<string>) => Shell.run(name, [...flags, ...args], asRoot)
  const anonymous = (...args: ReadonlyArray<string>) => Shell.run(name, [...flags, ...args], options)
  await Shell.run(
    "sh",
    ["-c", `echo '${login.DKVCTL_PASSWORD}' | "$@"`, "sh", name, ...flags, "user-add", "root"],
    options
  )
  await anonymous("user-grant-role", "root", "root")
  await call("auth-enable")
  const lease = (await call("lease-grant", "30s")).trim()
  await call("set", "leased", "alive", `--lease=${lease}`)
  const keeper = Shell.start(name, [...flags, "lease-keep-alive", lease], asRoot)
  const watch = Shell.start(name, [...flags, "watch", "--prefix=key-", "--after=1"], asRoot)
  const [kept, watched] = [Shell.collect(keeper), Shell.collect(watch)]
  return {
    check: async (written) => {
      const printed = () => watched.text().match(/(?<=value of )key-\d+/g) ?? []
      await Members.until(async () => {
        assert(watch.exitCode === null, `the watch has ended: ${watched.error()}`)
        return printed().at(-1) === written.at(-1)
      })
      assert(printed().join() === written.join(), `the watch has missed or repeated changes: ${printed().join(" ")}`)
      assert(keeper.exitCode === null, `the lease is no longer renewed: ${kept.error()}`)
      assert((await call("get", "leased")).trim() === "alive", "the key of the lease is lost")
      await call("lease-revoke", lease)
      assert(await call("range", "--prefix=leased") === "", "the key has outlasted its lease")
      const refusal = await anonymous("get", "before").then(() => "it was accepted", (error: Error) => error.message)
      assert(/log in/.test(refusal), `a read without a login: ${refusal}`)
    },
    stop: () => [keeper, watch].forEach((child) => Shell.signal(child, "SIGKILL"))
  }
}
