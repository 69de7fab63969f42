import { assert, describe, it } from "@effect/vitest"
import { Admin, Hello } from "@dkv/protocol"
import { Control, PeerPort } from "@dkv/transport"
import { PeerPortTcp } from "@dkv/transport/node"
import { Context, Effect, Layer, Logger, Option } from "effect"
import * as Net from "node:net"
import * as Diagnosis from "../../src/cluster/Diagnosis.ts"
import { statusView } from "../FakeCluster.ts"

/** A port on which `answer` serves each connection, or on which nothing listens if it is left out. */
const port = (answer?: (socket: Net.Socket) => void) =>
  Effect.acquireRelease(
    Effect.callback<{ readonly endpoint: string; readonly server: Net.Server }>((resume) => {
      const server = Net.createServer(answer)
      server.listen(0, "127.0.0.1", () => {
        const found = { endpoint: `127.0.0.1:${(server.address() as Net.AddressInfo).port}`, server }
        if (answer === undefined) server.close(() => resume(Effect.succeed(found)))
        else resume(Effect.succeed(found))
      })
    }),
    ({ server }) => Effect.sync(() => server.close())
  )

describe("endpoints that lead to no member", () => {
  it.live("are reported as closed ports or as ports for members", () =>
    Effect.gen(function*() {
      const closed = yield* port()
      const other = yield* port()
      const members = yield* port((socket) => {
        socket.on("error", () => {})
        socket.once("data", () => socket.write(Buffer.from("000000070100000000", "hex")))
      })
      assert.deepStrictEqual(
        yield* Diagnosis.find({ endpoints: [closed.endpoint, other.endpoint, members.endpoint] }),
        {
          kind: "Unreachable",
          message: `nothing listens on ${closed.endpoint} and ${other.endpoint}: is a member running?; ` +
            `${members.endpoint} is the port for members, not for clients`
        }
      )
    }))
})

it.live("a member at a high cluster level does not take the diagnosis for a peer that is too old", () =>
  Effect.gen(function*() {
    const lines: Array<unknown> = []
    const member = yield* Control.Control.layer.pipe(
      Layer.provideMerge(PeerPortTcp.layer({ host: "127.0.0.1", port: 0, versions: { min: 9, max: 9 } })),
      Layer.provide(Logger.layer([Logger.make(({ message }) => lines.push(message))])),
      Layer.build
    )
    yield* Context.get(member, Control.Control).serve(Effect.succeed)
    const found = yield* Diagnosis.inspect(Context.get(member, PeerPort.PeerPort).addresses[0]!)
    assert.strictEqual(found._tag, "PeerPort")
    assert.notInclude(lines.join(), "upgrade")
  }))

describe("a port for both members and clients", () => {
  it.live("is not reported as the port for members when it asks a client for a certificate", () =>
    Effect.gen(function*() {
      const refusal = Hello.encodeServer("rpc", { _tag: "Refused", message: "use TLS", isUntrusted: true })
      const { endpoint } = yield* port((socket) => {
        socket.on("error", () => {})
        socket.once("data", (hello) => socket.end(hello[0] === 0 ? Buffer.from("000000070100000000", "hex") : refusal))
      })
      assert.isUndefined(yield* Diagnosis.find({ endpoints: [endpoint] }))
    }))
})

describe("voters without a leader", () => {
  const nothing = { _tag: "Nothing" } as const
  const silent = { _tag: "Silent" } as const
  const leaderless = {
    _tag: "Member",
    status: new Admin.StatusView({ ...statusView, leader: Option.none(), leaderName: "" })
  } as const

  it("cannot elect one when a majority is down", () => {
    assert.deepStrictEqual(Diagnosis.ofVoters([leaderless, nothing, nothing]), {
      kind: "NoMajority",
      message: "the cluster has no leader: 1 of 3 voters answers"
    })
    assert.strictEqual(Diagnosis.ofVoters([leaderless, leaderless, nothing, nothing])?.kind, "NoMajority")
  })

  it("may elect one when the others run or cannot be reached from here", () => {
    assert.deepStrictEqual(Diagnosis.ofVoters([leaderless, leaderless, nothing]), {
      kind: "NoLeader",
      message: "the cluster has no leader: 2 of 3 voters answer"
    })
    assert.strictEqual(Diagnosis.ofVoters([leaderless, silent, silent])?.kind, "NoLeader")
  })

  it("do not count if their data is lost and another member answers in their place", () => {
    assert.deepStrictEqual(Diagnosis.asVoter(leaderless, statusView.id), leaderless)
    assert.deepStrictEqual(Diagnosis.asVoter(leaderless, "00000000000000ff"), nothing)
  })

  it("are no problem when one of them has a leader", () => {
    assert.isUndefined(Diagnosis.ofVoters([leaderless, { _tag: "Member", status: statusView }, nothing]))
  })
})
