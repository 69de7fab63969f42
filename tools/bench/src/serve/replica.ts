/** One replica of `Program.ts`. Its argument has further options of `serve`, as JSON. */
import { serve } from "@dkv/hosting/promise"
import { Logged } from "./Logged.ts"
import { Counter, leaseTtl, Order, Purchase, Steps } from "./Program.ts"

export interface Settings {
  readonly dataDirectory: string
  readonly address: string
  readonly prefix?: string | undefined
  readonly retention?: { readonly workflows: number } | undefined
}

const settings = JSON.parse(process.argv[2]!) as Settings
await serve({
  actors: [Counter],
  workflows: [Steps, Order, Purchase, Logged],
  expose: [{ actor: Counter, calls: ["add"] }],
  leaseTtl,
  ...settings
})
