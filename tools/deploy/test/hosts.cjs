/** Replaces the DNS of Kubernetes in a process under test. It resolves only the names in the JSON file `TEST_HOSTS`. */
const dns = require("node:dns")
const { readFileSync } = require("node:fs")
const { isIP } = require("node:net")

dns.lookup = (host, options, callback = options) => {
  const address = isIP(host) === 0 ? JSON.parse(readFileSync(process.env.TEST_HOSTS, "utf8"))[host] : host
  process.nextTick(() => {
    if (address === undefined) callback(Object.assign(new Error(`${host} is unknown`), { code: "ENOTFOUND" }))
    else if (options.all) callback(null, [{ address, family: isIP(address) }])
    else callback(null, address, isIP(address))
  })
}
