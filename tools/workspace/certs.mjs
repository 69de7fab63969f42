/** `npm run certs` is `dkvctl cert create`, by default for the three members of `npm start`. */
import { root } from "./install.mjs"
import { run } from "./run.mjs"

const given = process.argv.slice(2)
const defaults = [
  ...given.some((word) => /^--dir(=|$)/.test(word)) ? [] : ["--dir=.data/certs"],
  ...given.some((word) => /^[^-].*=/.test(word)) ? [] : ["dkv-0=localhost", "dkv-1=localhost", "dkv-2=localhost"]
]
process.exitCode = await run("dkvctl", ["cert", "create", ...defaults, ...given], { cwd: root, replace: true })
