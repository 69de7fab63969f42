/**
 * What dkv needs of Node, or of another runtime. Only what would crash is refused, because parts of dkv work with less: the client
 * runs on Node 20, and a runner on Bun.
 */

export interface Versions {
  readonly node: string
  readonly napi?: string | undefined
  readonly bun?: string | undefined
  readonly deno?: string | undefined
}

/** The bindings for file locks and RocksDB are built for it. Node 20, 22.12 and 23.5 have version 9. */
const nodeApiMin = 10

/** A copy of `engines.node` in the root's package.json. A test keeps them equal. */
export const nodeRange: string = "^22.22.0 || ^24.13.0 || >=25.3.0"

const advice = "Run this program with Node 22.22 or a later 22, with 24.13 or a later 24, or with 25.3 or newer"

/** For code that fails without the functions that JavaScript has gained since Node 20. */
export const tooOld: string = `This runtime lacks functions of JavaScript that dkv needs. ${advice}`

/**
 * Why this runtime cannot be a runner. Undefined if it can. See Node's advisory of 13 January 2026: with async hooks, a
 * stack overflow ends the process, and cannot be caught.
 */
export const refusalOfRunner = ({ bun, deno, node }: Versions): string | undefined =>
  bun === undefined && deno === undefined && !nodeRange.split(" || ").some((part) => satisfies(node, part))
    ? `Node ${node} cannot run actors and workflows: on an older Node, an endless recursion in one step or handler ` +
      `can end the whole process. ${advice}`
    : undefined

/** Why this runtime cannot lock a file. Undefined if it can. Bun and Deno only imitate the versions of Node. */
export const refusalOfLocks = ({ bun, deno, napi, node }: Versions): string | undefined =>
  bun === undefined && deno === undefined && Number(napi) < nodeApiMin
    ? `Node ${node} cannot keep a data directory, because it lacks Node-API ${nodeApiMin}. ${advice}`
    : undefined

/** The same for RocksDB. */
export const refusalOfRocksDb = (versions: Versions): string | undefined =>
  process.platform === "win32"
    ? "Windows cannot keep a data directory, because dkv cannot sync directories there, so a power cut could lose data. " +
      "Run this program in WSL 2 or in a container"
    : versions.bun === undefined
    ? refusalOfLocks(versions)
    : "Bun cannot keep a data directory, because it lacks functions of libuv that RocksDB needs. Run this program with Node"

/** `part` is `^MAJOR.MINOR.0` or `>=MAJOR.MINOR.0`. */
const satisfies = (version: string, part: string): boolean => {
  const [major, minor] = numbersOf(version)
  const [majorMin, minorMin] = numbersOf(part)
  return major === majorMin ? minor >= minorMin : major > majorMin && part.startsWith(">=")
}

const numbersOf = (text: string) => text.match(/\d+/g)!.map(Number) as [major: number, minor: number]
