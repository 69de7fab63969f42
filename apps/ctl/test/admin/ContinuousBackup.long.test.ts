/** The continuous backup with the real programs, in a directory. */
import * as Child from "@dkv/testing/Child"
import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import * as Fs from "node:fs"
import { directory, dkvctl, env, program } from "../Programs.ts"

const until = (isDone: Effect.Effect<boolean>) =>
  Effect.repeat(isDone, { until: (done) => done, schedule: Schedule.spaced(200) })

const setUp = Effect.gen(function*() {
  const cwd = yield* directory
  const url = `file://${cwd}/bucket`
  for (const name of ["bucket", "tmp"]) Fs.mkdirSync(`${cwd}/${name}`)
  const [peer, client] = yield* FreePorts.take(2)
  const common = {
    DKV_BACKUP_KEY: "Hidden-0123456789-0123456789-012",
    DKV_LISTEN_PEER_ADDRESS: `localhost:${peer}`,
    DKV_LISTEN_CLIENT_ADDRESS: `localhost:${client}`,
    DKVCTL_ENDPOINT: `localhost:${client}`,
    TMPDIR: `${cwd}/tmp`
  }
  const dkv = Effect.fnUntraced(function*(args: ReadonlyArray<string>, variables = {}) {
    const options = { cwd, env: { ...env, ...common, ...variables } }
    const child = yield* Child.start(process.execPath, [program("../../node/bin/dkv.mjs"), ...args], options)
    let text = ""
    for (const stream of [child.process.stdout!, child.process.stderr!]) stream.on("data", (chunk) => text += chunk)
    const result = Effect.map(child.ended, ({ code }) => ({ code, text }))
    const logs = (line: string) =>
      Effect.raceFirst(until(Effect.sync(() => text.includes(line))), Effect.flatMap(result, Effect.die))
    return { ...child, logs, result }
  })
  const ctl = (line: string, variables = {}) =>
    Effect.map(
      dkvctl(cwd, line.split(" "), undefined, { ...common, ...variables }),
      ({ error, exitCode, output }) => ({ exitCode, text: String(output), error })
    )
  /** Returns the revision of a write, once the bucket has it. */
  const write = Effect.fnUntraced(function*(value: string) {
    const { revision } = JSON.parse((yield* ctl(`set a ${value} -w json`)).text) as { revision: number }
    yield* until(
      Effect.map(ctl("backup list -w json"), ({ text }) => text !== "" && JSON.parse(text).last.revision >= revision)
    )
    return revision
  })
  const start = Effect.tap(dkv([], { DKV_BACKUP_URL: url }), ({ logs }) => logs("leads in term"))
  const metrics = Effect.promise(async () => (await fetch(`http://localhost:${client}/metrics`)).text())
  return { ctl, cwd, dkv, metrics, start, url, write }
})

const filesOf = (path: string): ReadonlyArray<string> =>
  Fs.readdirSync(path, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => `${parentPath}/${name}`).sort()

it.live("a backup is listed and verified, and its lag fails the check", () =>
  Effect.gen(function*() {
    const { ctl, cwd, metrics, start, url, write } = yield* setUp
    const member = yield* start
    yield* write("1")
    const revision = yield* write("2")
    assert.match(
      (yield* ctl(`backup list ${url}`)).text,
      new RegExp(`last\t.*Z\trevision ${revision}\nwriter\t.* ago\nbase`)
    )
    assert.include((yield* ctl(`backup list ${url}`, { DKV_BACKUP_KEY: "" })).error, "is encrypted")
    assert.include(yield* ctl(`backup verify ${url}`), { exitCode: 0, error: "" })
    assert.match((yield* ctl("status --check")).text, /backup lag \d/)

    Fs.renameSync(`${cwd}/bucket`, `${cwd}/away`)
    assert.strictEqual((yield* ctl("set a 3")).exitCode, 0)
    yield* until(
      Effect.map(ctl("status --check"), ({ error, exitCode }) => exitCode === 1 && error.includes("mount its disk"))
    )
    assert.isAbove(Number(/^dkv_backup_lag_seconds (.+)$/m.exec(yield* metrics)?.[1]), 10)
    yield* ctl("compact")
    const compacted = yield* ctl(`backup verify file://${cwd}/away`)
    assert.deepStrictEqual([compacted.exitCode, /no comparison was possible/.test(compacted.error)], [1, true])

    yield* member.stop("SIGKILL")
    Fs.renameSync(`${cwd}/away`, `${cwd}/bucket`)
    assert.include(yield* ctl(`backup verify ${url} --offline`), { exitCode: 0, error: "" })
    Fs.truncateSync(filesOf(`${cwd}/bucket/base`)[0]!, 30)
    const cut = yield* ctl(`backup verify ${url} --offline`)
    assert.match(`${cut.exitCode} ${cut.error}`, /^1 dkvctl: the object base\/\S+ of .* is cut or changed/)
    assert.isEmpty(Fs.readdirSync(`${cwd}/tmp`).filter((name) => name.startsWith("dkv-")))
  }), 300_000)

it.live("a verification fails for a cluster with other keys at the same revision", () =>
  Effect.gen(function*() {
    const { ctl, cwd, dkv, start, url, write } = yield* setUp
    yield* (yield* start).stop("SIGTERM")
    Fs.cpSync(`${cwd}/data`, `${cwd}/copy`, { recursive: true })
    const member = yield* start
    yield* write("1")
    yield* member.stop("SIGTERM")
    for (
      const [name, value, why] of [["copy", "2", "do not rely on this backup"], ["other", "1", "is not in cluster"]]
    ) {
      const other = yield* dkv([`--data-dir=${name}`], { DKV_BACKUP_KEY: "" })
      yield* other.logs("leads in term")
      yield* ctl(`set a ${value}`)
      const { error, exitCode } = yield* ctl(`backup verify ${url}`)
      assert.match(`${exitCode} ${error}`, new RegExp(`^1 .*${why}`))
      yield* other.stop("SIGTERM")
    }
  }), 300_000)

it.live("dkv restore goes back to a time or a revision, and only reads the bucket", () =>
  Effect.gen(function*() {
    const { ctl, cwd, dkv, start, url, write } = yield* setUp
    const restore = (args: ReadonlyArray<string>, variables = {}) =>
      Effect.flatMap(dkv(["restore", ...args], variables), ({ result }) => result)
    const member = yield* start
    const revision = yield* write("1")
    yield* write("2")
    const time = new Date().toISOString()
    yield* write("3")
    yield* member.stop("SIGKILL")
    const objects = filesOf(`${cwd}/bucket`)

    assert.include((yield* restore([url])).text, "there is the data of member")
    assert.include(yield* restore(["backup.dkv", "--to=10m"]), { code: 2 })
    assert.include((yield* restore([url, "--data-dir=none"], { DKV_BACKUP_KEY: "" })).text, "is encrypted")
    assert.isFalse(Fs.existsSync(`${cwd}/none`))
    for (const [value, ...flags] of [["1", `--to-revision=${revision}`], ["2", "--to", time], ["3"]]) {
      const { code, text } = yield* restore([url, `--data-dir=at-${value}`, ...flags])
      assert.match(`${code} ${text}`, /^0 the restore is complete.*its last restored write is of 2/s)
      const copy = yield* dkv([`--data-dir=at-${value}`], { DKV_BACKUP_KEY: "" })
      yield* copy.logs("leads in term")
      assert.strictEqual((yield* ctl("get a")).text, value)
      yield* copy.stop("SIGTERM")
    }
    assert.deepStrictEqual(filesOf(`${cwd}/bucket`), objects)

    // The old writer has been silent for long.
    for (const file of objects) Fs.utimesSync(file, 1, 1)
    Fs.rmSync(`${cwd}/data`, { recursive: true })
    // A member that was refused leaves nothing that a restore must keep.
    const refused = yield* dkv([], { DKV_BACKUP_URL: `file://${cwd}/unmounted` })
    assert.include((yield* refused.result).text, "is missing: mount its disk")
    yield* restore([url, `--to-revision=${revision}`])
    yield* start
    assert.strictEqual((yield* ctl("get a")).text, "1")
    yield* write("4")
    assert.include(yield* ctl(`backup verify ${url}`), { exitCode: 0, error: "" })
  }), 300_000)
