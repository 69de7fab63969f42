/** Finds the call site: the line of the program on the stack. Source: V8, "Stack trace API". */
import { dirname, join, sep } from "node:path"
import { fileURLToPath } from "node:url"

/** A stack that has no text yet, which costs most. */
export interface Place {
  readonly stack?: unknown
}

/** The present stack, or that of the call of `callee`. */
export const capture = (callee?: Function, depth = 8): Place => {
  const place = {}
  const { stackTraceLimit } = Error
  // It is read-only under `--frozen-intrinsics`.
  Reflect.set(Error, "stackTraceLimit", depth)
  Error.captureStackTrace(place, callee)
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit)
  return place
}

/**
 * The file and the line of the program, with source maps applied. Undefined if the stack lacks it, or if a file that `excuses` the
 * program comes first.
 */
export const lineOf = (place: Place, excuses: (file: string) => boolean = () => false): string | undefined => {
  for (const { file, line } of framesOf(place)) {
    if (excuses(file)) return undefined
    if (!isOfDkv(file) && !isOfPackage(file)) return `${file}:${line}`
  }
  return undefined
}

/** Whether a package has called the program, as a queue does with its jobs. */
export const isCalledByPackage = (place: Place): boolean => {
  const outermost = framesOf(place).toArray().findLast(({ file }) => !isOfRuntime(file) && !file.startsWith("node:"))
  return outermost !== undefined && isOfPackage(outermost.file) && lineOf(place) !== undefined
}

function* framesOf({ stack }: Place): Generator<{ readonly file: string; readonly line: string }> {
  for (const frame of String(stack).split("\n")) {
    // What an `await` has added is no caller.
    if (/^\s*at async /.test(frame)) return
    const [, name, line] = /^\s*at (?:[^(]* \()?(.+?):(\d+):\d+\)?$/.exec(frame) ?? []
    if (name !== undefined) yield { file: pathOf(name), line: line! }
  }
}

/** The package that has called this function. Undefined for the program itself, and for a bundle. `uuid` only passes a call on. */
export const packageOfCaller = (callee: Function): string | undefined => {
  const { prepareStackTrace } = Error
  Reflect.set(Error, "prepareStackTrace", (_: unknown, frames: unknown) => frames)
  const frames = capture(callee, 4).stack as ReadonlyArray<NodeJS.CallSite>
  Reflect.set(Error, "prepareStackTrace", prepareStackTrace)
  const file = frames.map((frame) => frame.getFileName()).find((name) =>
    name && !/^node:|node_modules[\\/]uuid[\\/]/.test(name)
  )
  return /.*node_modules[\\/]((?:@[^\\/]+[\\/])?[^\\/]+)/.exec(file ?? "")?.[1]?.replace("\\", "/")
}

export const isOfDkv = (file: string): boolean => sources.some((folder) => file.startsWith(folder))

export const isOfPackage = (file: string): boolean => /^node:|(?:^|[\\/])node_modules[\\/]/.test(file)

/** Whether this is surely a file of dkv or of Effect. One bundle may have them and the program. */
export const isOfRuntime = (file: string): boolean =>
  /(?:^|[\\/])node_modules[\\/](?:dkv|effect)[\\/]/.test(file) || (isInPlace && isOfDkv(file))

/** A bundler may give a URL that is no valid path. */
export const pathOf = (name: string): string => {
  try {
    return fileURLToPath(name)
  } catch {
    return name
  }
}

const url = String(import.meta.url)
const isInWorkspace = url.endsWith("/libs/shards/src/base/CallSites.ts")
const isInPlace = isInWorkspace || /\/dist\/shared\/[^/]+\.js$/.test(url)
const folder = dirname(dirname(pathOf(url)))
const sources =
  (isInWorkspace ? ["shards", "workflows", "runtime"].map((name) => join(folder, "../..", name, "src")) : [folder])
    .map((path) => path + sep)
