/** A user's TypeScript program with a member in it. It loads every package that has native code. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Ports from "../site/Ports.ts"
import * as Project from "../site/Project.ts"
import * as Shell from "../site/Shell.ts"

/** Type checks the program with the packages of `project`, and runs it. */
export const tryIn = async (project: Shell.Options): Promise<void> => {
  const options = Project.below(project)
  await write(options)
  await Project.compile(options)
  await run("out/main.js", options)
}

/** Writes it as `main.ts`. */
export const write = async ({ cwd }: Shell.Options): Promise<void> => {
  const [peer, client] = await Ports.free(2) as [number, number]
  writeFileSync(join(cwd, "main.ts"), member(peer, client))
}

export const run = async (file: string, options: Shell.Options): Promise<void> => {
  const output = await Shell.run("node", [file], options)
  if (!output.includes("found hello")) throw new Error(`the program printed ${JSON.stringify(output)}`)
}

const member = (peer: number, client: number): string => `
  import { Client } from "dkv/client"
  import { Members } from "dkv/gossip"
  import { Entity, GossipClient } from "dkv/gossip/client"
  import { GossipNode } from "dkv/gossip/node"
  import { DkvNode } from "dkv/member/node"
  import { SshKeys } from "dkv/transport/ssh"
  import { Effect } from "effect"

  const root = Entity.generate()

  const program = Effect.gen(function*() {
    yield* (yield* GossipClient.GossipClient).set(root, "/greeting", "hello")
    const [self] = yield* (yield* Members.Members).list
    const { receivedCount } = yield* GossipNode.sync({ directory: "copy", root: root.publicKey }, self!.address)
    if (receivedCount !== 1) return "no signed value"
    yield* SshKeys.make("ed25519") // loads ssh2
    const client = yield* Client.Client
    yield* client.put("greeting", "hello")
    const found = yield* client.get("greeting")
    return found._tag === "Some" ? new TextDecoder().decode(found.value.value) : "nothing"
  })

  const member = DkvNode.layerWithGossip({
    gossip: { root: root.publicKey, listenAddress: "127.0.0.1:0", controlAddress: "127.0.0.1:0" },
    name: "one",
    version: "1.0.0",
    peerAddress: "127.0.0.1:${peer}",
    clientAddress: "127.0.0.1:${client}",
    initialCluster: [{ name: "one", peerAddress: "127.0.0.1:${peer}" }],
    initialClusterState: "new",
    forceNewCluster: false,
    dataDirectory: "data-one",
    listenPeerAddress: "127.0.0.1:${peer}",
    listenClientAddress: "127.0.0.1:${client}"
  })

  console.log("found " + await program.pipe(Effect.provide(member), Effect.runPromise))
`
