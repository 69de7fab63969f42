/** Calls the replicas of one checkout. It measures each `Command` that is posted to it. */
import { connect } from "@dkv/hosting/promise"
import { createServer } from "node:http"
import { json } from "node:stream/consumers"
import { leaseTtl } from "../serve/Program.ts"
import { loads } from "./UsualLoads.ts"

export interface Settings {
  readonly port: number
  readonly endpoints: ReadonlyArray<string>
}

export interface Command {
  readonly name: string
  readonly millis: number
}

const { endpoints, port } = JSON.parse(process.argv[2]!) as Settings
const app = await connect({ endpoints, leaseTtl })

const perform = ({ millis, name }: Command) => loads[name]!.measure({ app, endpoints, millis })

createServer((request, response) =>
  void (json(request) as Promise<Command>)
    .then(perform)
    .then((figure) => response.end(JSON.stringify(figure)), (error) => response.writeHead(500).end(String(error)))
).listen(port, "127.0.0.1")
