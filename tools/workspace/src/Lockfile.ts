/**
 * Checks that `package-lock.json` has the native packages of every system that the manual names. npm 10 installs only
 * what the lock has, and a lock that was written on one system can lack those of the others.
 */
import type { Problem } from "./Boundaries.ts"

export interface Lockfile {
  /** By folder: `node_modules/rolldown`. */
  readonly packages: Readonly<Record<string, { readonly optionalDependencies?: Readonly<Record<string, string>> }>>
}

/** The names of packages for Linux with glibc and for macOS, on x64 and arm64. */
const ofNamedSystem = /(?:linux|darwin)-(?:x64|arm64|universal)(?:-gnu|-glibc)?$/

/** No task needs the native part of these. Without that of `@effect/tsgo`, `tsc.mjs` runs the compiler of `typescript`. */
const dispensable: ReadonlyArray<string> = ["node_modules/@effect/tsgo"]

export const check = ({ packages }: Lockfile): ReadonlyArray<Problem> =>
  Object.entries(packages).filter(([folder]) => !dispensable.includes(folder)).flatMap((
    [folder, { optionalDependencies = {} }]
  ) =>
    Object.keys(optionalDependencies)
      .filter((name) => ofNamedSystem.test(name) && !placesOf(name, folder).some((place) => place in packages))
      .map((name) => ({
        at: "package-lock.json",
        message: `${name} is missing, so ${folder} does not work on that system: ` +
          "use a version that has it, and run `npm install`"
      }))
  )

/** Where Node looks for a package that is imported in a folder. */
const placesOf = (name: string, folder: string): ReadonlyArray<string> => {
  const parts = folder.split("/")
  return Array.from(
    { length: parts.length + 1 },
    (_, count) => [...parts.slice(0, count), "node_modules", name].join("/")
  )
}
