/**
 * `releases.json` lists the releases, the oldest first. The test of upgrades reads that list, and
 * `check` finds a release that another guard lacks.
 */
import { spawnSync } from "node:child_process"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import type { Problem } from "./Boundaries.ts"

export interface Formats {
  readonly version: string
  /** The highest cluster level. */
  readonly level: number
  readonly keyValueLayout: number
  /** The first releases have no actors. */
  readonly actorLayout?: number
}

export interface Release extends Formats {
  readonly commit: string
  /** The start of the commit. Docs and folders use it, because some releases share a version. */
  readonly name: string
}

/** What `check` reads in a workspace. */
export interface Facts {
  readonly releases: ReadonlyArray<Release>
  readonly present: Formats
  /** The tags `v*` of earlier commits, with those commits. */
  readonly tags: ReadonlyMap<string, string>
  /** The paths of the stored data and answers. */
  readonly fixtures: ReadonlyArray<string>
  readonly formatsPage: string
  readonly changelog: string
}

const list = "tools/workspace/releases.json"
const formatsPage = "docs/internals/formats.md"
const changelog = "CHANGELOG.md"
const applications = "libs/hosting/test/released"
const clusters = "tools/e2e/test/released"

export const load = (root: string): ReadonlyArray<Release> => JSON.parse(readFileSync(join(root, list), "utf8"))

export const factsOf = (root: string): Facts => {
  const read = (path: string): string => readFileSync(join(root, path), "utf8")
  const constant = (path: string, name: string): number => {
    const found = new RegExp(`^export const ${name} = (\\d+)$`, "m").exec(read(path))
    if (found === null) throw new Error(`${path} has no constant ${name}: give Releases.ts its new place`)
    return Number(found[1])
  }
  return {
    releases: load(root),
    present: {
      version: JSON.parse(read("package.json")).version,
      level: constant("libs/raft/src/core/ClusterLevel.ts", "known"),
      keyValueLayout: constant("libs/kv/src/format/Layout.ts", "layoutVersion"),
      actorLayout: constant("libs/shards/src/storage/SharedSettings.ts", "knownLayout")
    },
    tags: earlierTags(root),
    fixtures: globSync(`{${applications},${clusters}}/**/*.{br,jsonl}`, { cwd: root }),
    formatsPage: read(formatsPage),
    changelog: read(changelog)
  }
}

export const check = (facts: Facts): ReadonlyArray<Problem> => [
  ...checkVersion(facts),
  ...checkTags(facts),
  ...[...facts.releases, { ...facts.present, name: "main" }].flatMap((each) => checkRow(each, facts)),
  ...[facts.releases.at(-1)!, facts.present].flatMap((each) => checkSection(each, facts)),
  ...facts.releases.flatMap((release) => checkFixtures(release, facts))
]

/** Any commit may change a format, so none keeps the version of a release. `npm ci` would install that release in its place. */
const checkVersion = ({ present: { version }, releases }: Facts): ReadonlyArray<Problem> =>
  releases.filter((release) => version.localeCompare(release.version, "en", { numeric: true }) <= 0).slice(-1).map(
    (release) => ({
      at: "package.json",
      message: `the version ${version} must be higher than ${release.version}, which ${release.name} has released: ` +
        "raise it, and run `npm run fix`"
    })
  )

const checkTags = ({ releases, tags }: Facts): ReadonlyArray<Problem> =>
  [...tags].filter(([, commit]) => !releases.some((release) => release.commit === commit)).map(([tag]) => ({
    at: list,
    message: `the release ${tag} is missing: add it as "Releases" in CONTRIBUTING.md says`
  }))

const checkRow = (release: Omit<Release, "commit">, facts: Facts): ReadonlyArray<Problem> => {
  const { actorLayout = "", keyValueLayout, level, name, version } = release
  const row = `| \`${name}\` | ${version} | ${level} | ${keyValueLayout} | ${actorLayout} |`.replace(/ +/g, " ")
  return facts.formatsPage.replace(/ +/g, " ").includes(row)
    ? []
    : [{ at: formatsPage, message: `the table of releases needs a row that begins with ${row}` }]
}

const checkSection = ({ version }: Formats, facts: Facts): ReadonlyArray<Problem> =>
  facts.changelog.split("\n").includes(`## ${version}`)
    ? []
    : [{ at: changelog, message: `a section is missing: add "## ${version}"` }]

/** The data directory of an application has a store too. So only the others, and the newest release, need a cluster. */
const checkFixtures = (release: Release, facts: Facts): ReadonlyArray<Problem> => {
  const { actorLayout, name } = release
  const isNewest = release === facts.releases.at(-1)
  return [
    ...actorLayout === undefined ? [] : [`${applications}/${name}/data.json.br`],
    ...actorLayout === undefined || isNewest ? [`${clusters}/${name}.json.br`] : [],
    ...isNewest ? [`${applications}/${name}/http/answers.jsonl`] : []
  ].filter((path) => !facts.fixtures.includes(path))
    .map((at) => ({ at, message: `it is missing: write it with the release ${name}, as the folders beside it show` }))
}

/** The tagged commit itself cannot list its own hash. Sources outside a clone have no tags. */
const earlierTags = (root: string): ReadonlyMap<string, string> => {
  const format = "--format=%(refname:short) %(if)%(*objectname)%(then)%(*objectname)%(else)%(objectname)%(end)"
  const { stdout } = spawnSync("git", ["tag", "--list", "v*", "--merged=HEAD", "--no-contains=HEAD", format], {
    cwd: root,
    encoding: "utf8"
  })
  return new Map(Array.from((stdout ?? "").matchAll(/^(\S+) (\S+)$/gm), ([, tag, commit]) => [tag!, commit!]))
}
