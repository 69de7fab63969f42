import * as Git from "@dkv/testing/Git"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Fs from "node:fs"
import { place, stop } from "./Gossip.ts"
import { logged } from "./Process.ts"

it.live("git takes no data, backup or SSH key that a member or an agent writes, whatever their folders are called", () =>
  Effect.gen(function*() {
    const { agent, member, path, serve } = yield* place
    Fs.mkdirSync(path("copies"))
    Fs.writeFileSync(path("copies/notes.txt"), "")
    const before = Git.wouldAdd(path("."))
    const running = yield* serve(
      `${member} --data-dir a/store --backup-dir copies --backup-interval 1s --peer-ssh-dir ssh`
    )
    yield* logged(running, /the state was saved/)
    yield* stop(running)
    yield* stop(yield* serve(agent))
    assert.deepStrictEqual(
      Git.wouldAdd(path(".")).filter((name) => !before.includes(name)),
      ["copies/.gitignore", "ssh/.gitignore", "ssh/authorized_keys", "ssh/id_rsa.pub"]
    )
  }))

it.live("git takes no private key, key ring or backup that dkvctl writes", () =>
  Effect.gen(function*() {
    const { member, path, run, serve } = yield* place
    yield* run("dkvctl gossip keygen keys/[early]")
    const before = Git.wouldAdd(path("."))
    assert.deepStrictEqual(before.filter((name) => name.startsWith("keys/")), [
      "keys/.gitignore",
      "keys/[early]_key.pem"
    ])
    yield* logged(yield* serve(member), /serving clients/)
    yield* run("dkvctl gossip keygen late")
    yield* run("dkvctl gossip keyring create")
    for (const name of ["monday.dkv", "tuesday.dkv", "snapshot.db"]) yield* run(`dkvctl backup save ${name}`)
    assert.deepStrictEqual(Git.wouldAdd(path(".")).filter((name) => !before.includes(name)), [
      ".gitignore",
      "late_key.pem"
    ])
    assert.notInclude(Fs.readFileSync(path(".gitignore"), "utf8"), "tuesday")
  }))
