/** Calls the replicas of one checkout. It measures each `Command` that is posted to it. */
import * as Client from "@dkv/client/promise"
import { connect } from "@dkv/hosting/promise"
import { createServer } from "node:http"
import { json } from "node:stream/consumers"
import { leaseTtl } from "../serve/Program.ts"
import type { Turn } from "./Load.ts"
import { all } from "./Loads.ts"

export interface Settings {
  readonly port: number
  readonly endpoints: ReadonlyArray<string>
}

export interface Command extends Pick<Turn, "begunAt" | "millis" | "size"> {
  readonly name: string
  readonly part: "measure" | "whileStopped"
}

const { endpoints, port } = JSON.parse(process.argv[2]!) as Settings
const app = await connect({ endpoints, leaseTtl })
const client = await Client.connect({ endpoints })

const perform = ({ name, part, ...given }: Command) => all[name]![part]!({ app, client, endpoints, ...given })

createServer((request, response) =>
  void (json(request) as Promise<Command>)
    .then(perform)
    .then((figure) => response.end(JSON.stringify(figure)), (error) => response.writeHead(500).end(String(error)))
).listen(port, "127.0.0.1")
