/** The checks of the package, in parts that can be run alone. */
import type { Check } from "./Check.ts"
import * as ClientOnly from "./installers/ClientOnly.ts"
import * as Docs from "./docs/Docs.ts"
import * as EffectVersions from "./installers/EffectVersions.ts"
import * as Examples from "./docs/Examples.ts"
import * as Installers from "./installers/Installers.ts"
import * as Next from "./frameworks/Next.ts"
import * as Servers from "./frameworks/Servers.ts"
import * as OldRelease from "./upgrades/OldRelease.ts"
import * as Project from "./site/Project.ts"
import * as Secure from "./docs/Secure.ts"
import * as Snippets from "./docs/Snippets.ts"
import * as Templates from "./templates/Templates.ts"
import * as Tutorials from "./docs/Tutorials.ts"
import * as Upgrade from "./upgrades/Upgrade.ts"
import * as Globals from "./frameworks/Globals.ts"

type Parts = Readonly<Record<string, ReadonlyArray<Check>>>

/** The longest checks come first, so that none of them runs alone at the end. */
export const all: Parts = {
  upgrade: [{ title: `an upgrade from ${OldRelease.newest.name}`, run: Upgrade.tryNewest }],
  git: [{ title: "the README's dkv init with npm 12", run: Installers.tryGit }],
  secure: [{ title: "a move to TLS and users", run: ({ newest }) => Secure.tryIt(newest) }],
  frameworks: [
    { title: "Next.js", run: Next.tryAll },
    { title: "Hono, Express, Fastify and Vite", run: Servers.tryAll }
  ],
  globals: [{ title: "the patched globals beside other tools", run: Globals.tryAll }],
  templates: Object.entries(Templates.all).map(([name, run]) => ({ title: `dkv init --template ${name}`, run })),
  installers: [
    { title: "the starter with pnpm", run: Installers.tryStarterWith("pnpm") },
    { title: "the starter with Yarn", run: Installers.tryStarterWith("yarn") },
    { title: "npx", run: Installers.tryNpx },
    { title: "npm install -g", run: Installers.tryGlobal },
    { title: "pnpm add", run: Installers.tryPnpm },
    { title: "a bundle of esbuild", run: Installers.tryEsbuild }
  ],
  docs: [
    {
      title: "the examples in the docs",
      run: ({ newest }) =>
        Snippets.tryAll(Docs.snippets(Project.packageOf(newest)), Project.programsOf(newest).dkv, newest)
    },
    { title: "the files and links of the docs", run: async ({ newest }) => Docs.check(Project.packageOf(newest)) }
  ],
  client: [{ title: "the client alone", run: ClientOnly.tryIt }],
  tutorials: Tutorials.pages.map((page) => ({
    title: `docs/tutorials/${page}`,
    run: (site) => Tutorials.follow(page, site)
  })),
  examples: Examples.names.filter((name) => !(name in Templates.all)).map((name) => ({
    title: `docs/examples/${name}`,
    run: (site) => Examples.follow(name, site)
  })),
  tarball: [{ title: "npm install of the tarball", run: ({ newest }) => Installers.tryProject(newest) }],
  effect: [
    { title: "the oldest effect", run: EffectVersions.tryOldest },
    { title: "the newest effect", run: EffectVersions.tryNewest }
  ]
}
