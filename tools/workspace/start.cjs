/**
 * Starts a bundled command. The clone and the installed package both use this file. So it imports only Node's modules
 * and works with any Node from version 20.
 */
"use strict"

const { existsSync, mkdirSync } = require("node:fs")
const { enableCompileCache } = require("node:module")
const { constants } = require("node:os")
const { join } = require("node:path")
const { pathToFileURL } = require("node:url")

/** The lowest version of `engines.node` in the root's package.json. A test keeps them equal. */
const oldestNode = "22.22.0"

const isSupported = (version) => {
  const [major, minor] = version.split(".").map(Number)
  const [oldestMajor, oldestMinor] = oldestNode.split(".").map(Number)
  return major > oldestMajor || (major === oldestMajor && minor >= oldestMinor)
}

/**
 * Runs `dkvctl` in this process. V8 stores the compiled code in the cache directory of the user. It must not be in a
 * directory like /tmp, where other users could replace the code.
 */
const client = (file) => {
  const { HOME, NODE_COMPILE_CACHE, XDG_CACHE_HOME } = process.env
  const caches = XDG_CACHE_HOME || (HOME && join(HOME, ".cache"))
  if (caches && NODE_COMPILE_CACHE === undefined && hasFolder(caches) && hasFolder(join(caches, "dkv"))) {
    enableCompileCache?.(join(caches, "dkv"))
  }
  require(file)
}

/**
 * Creates the folder, but not its parents, so a missing home directory is not created. Without the cache, `dkvctl` only
 * starts more slowly.
 */
const hasFolder = (path) => {
  if (existsSync(path)) return true
  try {
    mkdirSync(path, { mode: 0o700 })
    return true
  } catch {
    return existsSync(path)
  }
}

/**
 * Limits for V8. By default the young generation grows above 100 MB under load, and the old one to four times the used
 * size. That needs twice the memory and is not faster.
 *
 * While a member starts, most objects stay in use. From that, V8 would learn to allocate short-lived objects in the old
 * generation. Its helper threads would take CPU time from other members and clients on a small machine, and heaps of
 * this size hardly need them.
 *
 * Most code of a member runs once for each batch, and not for each key. By default V8 optimizes it only after many thousand
 * batches, and a lone write needs a third more CPU time until then. So it optimizes about five times as early.
 */
const serverFlags = [
  "--v8-pool-size=1",
  "--max-semi-space-size=8",
  "--heap-growing-percent=100",
  "--no-allocation-site-pretenuring",
  "--invocation-count-for-maglev=100",
  "--invocation-count-for-turbofan=600",
  "--minimum-invocations-after-ic-update=100"
]

/**
 * The log, RocksDB and DNS lookups use the same thread pool, whose size must be set before the process starts. By
 * default each of its threads would get its own malloc arena.
 *
 * By default glibc raises its two thresholds to 32 and 64 MiB as large blocks are freed, and then keeps the memory of
 * flushed memtables. Their blocks have 2 MiB. The largest value of a key is smaller, so its buffers are still reused.
 */
const serverVariables = {
  UV_THREADPOOL_SIZE: "8",
  MALLOC_ARENA_MAX: "2",
  MALLOC_MMAP_THRESHOLD_: String(2 * 1024 * 1024),
  MALLOC_TRIM_THRESHOLD_: String(8 * 1024 * 1024)
}

/**
 * Runs `dkv` in a new process of `node`, because these flags and variables must be set before the start. The new
 * process starts at the end of this file.
 */
const server = (file, node = process.execPath) =>
  become(node, [...serverFlags, __filename, file, ...process.argv.slice(2)], { ...serverVariables, ...process.env })

/** System libraries that the native packages need and that are not in any npm package. */
const systemPackages = {
  "libatomic.so.1": "Debian, Ubuntu: sudo apt-get install libatomic1; Fedora: sudo dnf install libatomic"
}

/**
 * Returns the error and its causes, the first cause first, if native code could not be loaded, else undefined. The
 * packages wrap the error of the system's loader, or throw their own if they have no file for this system.
 */
const loadErrors = (error) => {
  const errors = []
  for (let each = error; each instanceof Error; each = each.cause) errors.unshift(each)
  return errors.some(({ code, message }) => code === "ERR_DLOPEN_FAILED" || notInstalled.test(message))
    ? errors
    : undefined
}

const notInstalled = /Cannot find (?:addon|native binding)/

const supported = "supported are Linux with glibc 2.34 and the libstdc++ of GCC 12 or newer (Debian 12, Ubuntu 22.04, " +
  "RHEL 10), and macOS 13 or newer, on x64 or arm64"

/** Returns what to do if RocksDB cannot be loaded. `text` is the message of the loader. */
const advice = (text) => {
  if (notInstalled.test(text)) {
    return `native code for ${process.platform}-${process.arch} is missing: the packages were installed on another ` +
      "system or without optional packages. Remove node_modules and package-lock.json, and install again on this machine; " +
      supported
  }
  const missing = /(lib[\w.+-]+\.so[\w.]*): cannot open shared object file/.exec(text)?.[1]
  if (missing !== undefined) {
    const how = systemPackages[missing] ?? "install the package that contains it"
    return `RocksDB needs the system library ${missing}, which is not installed (${how}); then run the command again`
  }
  const [, library, version] = /([^\s:]+): version [`']([\w.]+)' not found/.exec(text) ?? []
  if (version !== undefined) {
    return `RocksDB needs ${version}, but the system library ${library} is too old for that. ` +
      `Use a newer system, or run dkv in a container; ${supported}`
  }
  const reason = text.split("\n").find((line) => /Error/.test(line) && !/Cannot load addon/.test(line))?.trim() ?? "no reason given"
  return `RocksDB cannot be loaded on this machine (${reason}): ${supported}`
}

/** The program would load it later, without this advice. It reports a missing package or an older Node-API itself. */
const loadRocksDb = () => {
  try {
    if (Number(process.versions.napi) >= 10) require("rocksdb-native")
  } catch (error) {
    if (error.code !== "MODULE_NOT_FOUND") throw error
  }
}

/**
 * Replaces this process by another program (Node 22.15 and newer). Older Node versions start a second process, and pass
 * on signals and the exit code.
 */
const become = (program, args, env = process.env) => {
  if (typeof process.execve === "function" && process.platform !== "win32") {
    process.execve(program, [program, ...args], env)
  }
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGUSR1", "SIGUSR2"]) {
    // For Ctrl-C, a terminal sends SIGINT to the whole foreground group, so the child gets it too.
    process.on(signal, () => (signal === "SIGINT" && process.stdin.isTTY === true ? undefined : child.kill(signal)))
  }
  // Loaded only here, because it takes 6 ms and `dkvctl` does not need it.
  const child = require("node:child_process").spawn(program, args, { env, stdio: "inherit" })
  child.on("error", (error) => {
    console.error(`${program}: ${error.message}`)
    process.exit(1)
  })
  child.on("close", (code, signal) => process.exit(code ?? 128 + (constants.signals[signal] ?? 0)))
}

/**
 * In a clone, `npx dkvctl` runs the launcher of the package, whose programs may be older than the sources. So this
 * starts the commands of the clone.
 */
const inClone = (name) => {
  const command = join(__dirname, "..", "..", "tools", "workspace", "command.mjs")
  if (!existsSync(command)) return false
  import(pathToFileURL(command).href).then(({ start }) => start(name))
  return true
}

/** Ends the process with a message if this Node is too old. */
const requireNode = (name) => {
  if (isSupported(process.versions.node)) return
  console.error(`${name} needs Node ${oldestNode} or newer, but this is ${process.version} (${process.execPath})`)
  process.exit(1)
}

module.exports = { advice, become, client, inClone, isSupported, oldestNode, requireNode, server, serverFlags, serverVariables }

if (require.main === module) {
  // The arguments are at the same positions as if Node had started the program directly.
  process.argv.splice(1, 1)
  try {
    loadRocksDb()
    require(process.argv[1])
  } catch (error) {
    const errors = loadErrors(error)
    if (errors === undefined) throw error
    console.error(`dkv: ${advice(errors.join("\n"))}`)
    process.exit(1)
  }
}
