import { Entity, hex } from "@dkv/gossip/client"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { createPrivateKey, createPublicKey } from "node:crypto"
import * as Fs from "node:fs"
import { clientOf, eventually, keys, place, printed, stop, textAt } from "./Gossip.ts"

const { friend, root, stranger } = keys

describe.concurrent("dkv gossip", () => {
  it.live("keygen writes an RSA pair as PEM, the private file with mode 0600, and never overwrites", () =>
    Effect.gen(function*() {
      const { path, run } = yield* place
      yield* run("dkv gossip keygen --type rsa --priv a.pem --public a_pub.pem")
      const key = createPrivateKey(Fs.readFileSync(path("a.pem")))
      assert.isAtLeast(key.asymmetricKeyDetails!.modulusLength!, 2048)
      assert.isTrue(createPublicKey(key).equals(createPublicKey(Fs.readFileSync(path("a_pub.pem")))))
      assert.strictEqual(Fs.statSync(path("a.pem")).mode & 0o777, 0o600)
      yield* run("dkvctl gossip keygen new root", 1, /root.pem exists/)
      assert.isFalse(Fs.existsSync(path("new.pem")))
      assert.strictEqual(Fs.readFileSync(path("root.pem"), "utf8"), Entity.toPem(root))
    }))

  it.live("an agent joins the given address, and works with gossip turned off", () =>
    Effect.gen(function*() {
      const { client, control, port, ports, run, serve } = yield* place
      yield* run("dkvctl gossip keyring create")
      const ring = "--keyring-file gossip.keyring"
      const line = `dkv gossip -r root_key.pem -dbpath agent agent ${ring} -p 127.0.0.1:${port} -c ${control} -r`
      const alone = yield* serve(`${line} ''`)
      yield* client.set(root, "/a", "1")
      const { members, name } = yield* client.status
      assert.isEmpty(members)
      assert.strictEqual(yield* stop(alone), 0)
      yield* serve(`${line} ${port}`)
      yield* serve(`dkv gossip agent ${ring} --port 127.0.0.1:${ports[0]} --ctlport ${ports[1]} --serfrpc ${port}`)
      assert.strictEqual(yield* eventually(textAt(yield* clientOf(ports[1]!), "/a")), "1")
      assert.include(yield* run("dkvctl gossip members"), `${name}\t127.0.0.1:${port}\talive`)
    }))

  it.live("sync exchanges a database with a peer once, in both directions", () =>
    Effect.gen(function*() {
      const { agent, client, control, port, ports, run, serve } = yield* place
      const second = `dkv gossip -d second agent -p ${ports[0]} -c ${ports[1]} --serfrpc=`
      const [first] = yield* Effect.all([serve(agent), serve(second)], { concurrency: 2 })
      const other = yield* clientOf(ports[1]!)
      yield* client.set(root, "/early", "0")
      assert.include(yield* run(`dkvctl gossip sync ${port} --endpoint ${ports[1]}`), "received 1, sent 0")
      yield* run(`dkv gossip sync --peer ${ports[0]}`, 2, /a running member uses .*: run dkvctl gossip sync/)
      yield* other.set(root, "/b", "1")
      const status = yield* run(`dkvctl gossip status --endpoint ${control},${ports[1]}`, 0, /the digests differ/)
      assert.match(status, /keyCount\t1\n.*keyCount\t2\n/s)
      yield* Effect.all([client.set(root, "/a", "1"), other.set(root, "/b", "2"), stop(first)])
      assert.include(yield* run(`dkv gossip sync --peer 127.0.0.1:${ports[0]}`), "received 1, sent 1")
      yield* serve(agent)
      assert.deepEqual([yield* textAt(other, "/a"), yield* textAt(client, "/b")], ["1", "2"])
    }))

  it.live("control grants, writes and revokes, and reads raw bytes without a private key", () =>
    Effect.gen(function*() {
      const { agent, control, path, run, serve, start } = yield* place
      yield* serve(agent)
      const ctl = `dkv gossip control --service 127.0.0.1:${control}`
      const watch = yield* start(`${ctl} watchkey --key /f/a`)
      yield* run(`${ctl} --private root.pem newgrant --target friend_key.pem --grantpattern /f/** --subgrant`)
      Fs.writeFileSync(path("value"), "\0\xff\r\n.", "latin1")
      yield* run(`${ctl} --private friend.pem setkey --key /f/a --value value`)
      Fs.rmSync(path("friend.pem"))
      assert.strictEqual(yield* run(`${ctl} getkey --key /f/a`, 0, /^$/, { encoding: "latin1" }), "\0\xff\r\n.")
      assert.match(yield* run(`${ctl} listkeys`), /^\/f\/a\t\w{64}\n$/)
      const grants = yield* run(`${ctl} --private friend.pem listgrants`)
      assert.include(grants, "/f/**\tissued by root\tissued to you\tmay be passed on")
      yield* printed(watch, /DIRTY.*\nPUT/)
      assert.match(
        yield* run(`${ctl} --private root.pem revokegrant --grant ${grants.slice(0, 8)}`),
        /^value\t\/f\/a\nrevoked/
      )
      yield* printed(watch, /PUT.*\nUNSET/)
      yield* run(`${ctl} getkey --key /f/a`, 3, /does not know about key/)
    }))
})

describe.concurrent("dkvctl gossip", () => {
  it.live("revoke refuses an ambiguous prefix, and a dry run only lists what would be unset", () =>
    Effect.gen(function*() {
      const { agent, client, run, serve } = yield* place
      yield* serve(agent)
      const ids: Array<string> = []
      while (ids.length < 17) {
        ids.push(hex((yield* client.grant(root, { holder: friend.publicKey, pattern: `/${ids.length}/*` })).id))
      }
      yield* Effect.all([
        client.set(friend, "/0/a", "1"),
        client.delete(friend, "/0/b"),
        client.set(friend, "/1/a", "")
      ])
      const twice = ids.map((id) => id[0]).find((digit, at, all) => all.indexOf(digit) !== at)
      yield* run(`dkvctl gossip revoke ${twice} --as root`, 2, /several grants begin with/)
      yield* run("dkvctl gossip revoke friend --as root", 2, /is a holder.* for \/0\//)
      const listed = yield* run(
        `dkvctl gossip revoke ${ids[0]} --as root --dry-run`,
        0,
        /still has the grant \w+ for \/1\//
      )
      assert.match(listed, /^value\t\/0\/a\ntombstone\t\/0\/b\nwould revoke/)
      assert.match(yield* run(`dkvctl gossip revoke ${ids[1]} --as root --skip-list`, 0, /still has/), /^revoked/)
      assert.lengthOf(JSON.parse(yield* run("dkvctl gossip grants -w json")).grants, 16)
    }))

  it.live("a cut-off destroys values only with --force", () =>
    Effect.gen(function*() {
      const { agent, client, run, serve } = yield* place
      yield* serve(agent)
      yield* run("dkvctl gossip set /j/a - --as root", 0, /^$/, { input: "1\n" })
      yield* run("dkvctl gossip delete /j/b --as root")
      const cutoff = "dkvctl gossip cutoff /j/** --as root --older-than"
      yield* run(`${cutoff} 30 --force`, 2, /is no time/)
      assert.strictEqual(yield* run(`${cutoff} 0s`, 1, /--force/), "value\t/j/a\ntombstone\t/j/b\n")
      assert.strictEqual(yield* textAt(client, "/j/a"), "1\n")
      yield* run(`${cutoff} 0s --force`)
      assert.strictEqual(yield* run("dkvctl gossip list"), "")
    }))

  it.live("a wrong key file, an expanded pattern and a wider grant each get a message", () =>
    Effect.gen(function*() {
      const { agent, client, control, ports, run, serve } = yield* place
      yield* serve(agent)
      yield* client.grant(root, { holder: friend.publicKey, pattern: "/f/**", mayPassOn: true })
      yield* Effect.all([
        run("dkvctl gossip grant friend.pem /f/** --as root", 2, /holds a private key/),
        run("dkvctl gossip set /a 1 --as root_key.pem", 2, /holds a public key/),
        run("dkvctl gossip get /a --root-key friend_key.pem", 1, /the member has the root/),
        run("dkvctl gossip set /\ufffd 1 --as root --root-key root_key", 2, /not valid UTF-8/),
        run("dkvctl gossip delete /\ufffd --as root", 2, /not valid UTF-8/),
        run("dkvctl gossip grant friend /bin /etc --as root", 2, /in quotes/),
        run("dkvctl gossip grant stranger /** --as friend", 0, /may be wider.*\/f\/\*\*/),
        run(`dkvctl gossip grant stranger /f/s/* --as friend --ttl 1d --endpoint ${ports[0]},${control}`)
      ], { concurrency: 2 })
      assert.strictEqual((yield* Effect.flip(client.set(stranger, "/a", ""))).reason, "Denied")
    }))

  it.live("a key ring rotates, stays private, and keeps the key in use", () =>
    Effect.gen(function*() {
      const { path, run } = yield* place
      yield* run("dkvctl gossip keyring create")
      const [old, next] = JSON.parse(yield* run("dkvctl gossip keyring add -w json")).ids
      yield* run(`dkvctl gossip keyring remove ${old}`, 1, /use another one first/)
      yield* run(`dkvctl gossip keyring use ${next}`)
      assert.strictEqual(yield* run(`dkvctl gossip keyring remove ${old}`), `${next}\tsends\n`)
      assert.strictEqual(Fs.statSync(path("gossip.keyring")).mode & 0o777, 0o600)
    }))
})
