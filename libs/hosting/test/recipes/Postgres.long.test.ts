/**
 * The two recipes for PostgreSQL, with the files and tables that their pages show. A trigger holds a transaction at a _gate_, so that
 * each kill happens at a known point. All tables are published, as for logical replication.
 */
// @effect-diagnostics asyncFunction:off processEnv:off
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect } from "effect"
import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import { it, type TestContext } from "vitest"
import * as Postgres from "./Postgres.ts"

const root = join(import.meta.dirname, "../../../..")
const pages = ["step", "outbox"].map((name) => readFileSync(`${root}/docs/guides/recipes/postgres-${name}.md`, "utf8"))
const blocksOf = (language: string): Array<string> =>
  Array.from(pages.join("").matchAll(new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\`$`, "gm")), ([, text]) => text!)

const gates = `
  create table gates (name text);
  create function gate() returns trigger language plpgsql as $$ begin
    while exists (select from gates where name = tg_name) loop perform pg_sleep(0.02); end loop;
    return null;
  end $$;
  create trigger before_commit after insert on invoices for each row execute function gate();
  create constraint trigger in_commit after insert on invoices initially deferred for each row execute function gate();
  create trigger slow_order after insert on outbox for each row when (new.payload->>'cents' = '999') execute function gate();
  create constraint trigger numbering after update on outbox initially deferred for each row execute function gate();`

const setUp = async (test: TestContext) => {
  const { sql, variables } = await Postgres.start(test)
  await sql(blocksOf("sql").join("") + gates)
  await sql("create publication everything for table orders, outbox, outbox_store, steps, invoices")
  const cwd = mkdtempSync(join(tmpdir(), "dkv-recipes-"))
  test.onTestFinished(() => rmSync(cwd, { recursive: true }))
  writeFileSync(join(cwd, "package.json"), `{"type":"module"}`)
  for (const block of blocksOf("js")) {
    const source = block.replace(`"dkv/actors/promise"`, JSON.stringify(`${root}/libs/hosting/src/promise.ts`))
      .replace(`"pg"`, JSON.stringify(`${root}/node_modules/pg/lib/index.js`))
    writeFileSync(join(cwd, /^\/\/ (\S+)/.exec(block)![1]!), source)
  }
  const [port] = await Effect.runPromise(FreePorts.take(1))
  const address = `localhost:${port}`
  const env = { ...process.env, ...variables, DKV_LISTEN_PEER_ADDRESS: address, DKVCTL_ENDPOINT: address }
  const node = async (...args: ReadonlyArray<string>) =>
    (await promisify(execFile)(process.execPath, args, { cwd, env })).stdout
  const dkvctl = (line: string) => node(`${root}/apps/ctl/bin/dkvctl.mjs`, "--timeout=1m", ...line.split(" "))
  let log = ""
  const until = <A>(read: () => Promise<A>) => ({
    is: (wanted: A) =>
      test.expect.poll(read, { timeout: 120_000, interval: 100 }).toEqual(wanted)
        .catch((cause: unknown) => Promise.reject(new Error(`${String(cause)}\n${log}`)))
  })
  return {
    cwd,
    sql,
    node,
    dkvctl,
    dkv: (line: string) => node(`${root}/apps/node/bin/dkv.mjs`, ...line.split(" ")),
    /** Returns the function that ends the program with `kill -9`. */
    start: () => {
      const child = spawn(process.execPath, ["main.js"], { cwd, env })
      for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => log += text)
      const ended = once(child, "close")
      const kill = async () => void await (child.kill("SIGKILL"), ended)
      test.onTestFinished(kill)
      return kill
    },
    order: (count: number, cents = 100) =>
      node(
        "-e",
        `const { placeOrder } = await import("./shop.js")
        for (let left = ${count}; left > 0; left--) await placeOrder(${cents})
        process.exit()`
      ),
    close: (gate: string) => sql(`insert into gates values ('${gate}')`),
    open: () => sql("delete from gates"),
    waiting: (event: string) =>
      until(() => sql(`select count(*) > 0 from pg_stat_activity where wait_event = '${event}'`)).is("t"),
    invoices: (count: number) => until(() => sql("select count(*) from invoices")).is(String(count)),
    /** Waits until each order has a completed run, and checks that it has one invoice. */
    settled: async (count: number) => {
      await until(async () =>
        (await dkvctl("workflows list --status=completed --limit=1000")).match(/completed/g)?.length
      )
        .is(count)
      test.expect(await sql("select count(*), count(distinct order_id) from invoices")).toBe(`${count}|${count}`)
    }
  }
}

const options = { timeout: 600_000 }

it.concurrent("each order gets one run and one invoice, wherever its process is killed", options, async (test) => {
  const shop = await setUp(test)
  let kill = shop.start()
  for (const [at, gate] of ["numbering", "before_commit", "in_commit"].entries()) {
    await shop.close(gate)
    await shop.order(1)
    await shop.waiting("PgSleep")
    await kill()
    kill = shop.start()
    // The next attempt meets the open transaction of the killed one.
    await shop.waiting(gate === "numbering" ? "advisory" : "transactionid")
    await shop.open()
    await shop.settled(at + 1)
  }
  const [id, number] = (await shop.sql("select order_id, number from invoices order by number desc limit 1")).split("|")
  test.expect(await shop.dkvctl(`workflows show Order ${id} -w json`)).toMatch(new RegExp(`"result":${number}\\b`))

  // An order commits after a later one has got its run.
  await shop.close("slow_order")
  const slow = shop.order(1, 999)
  await shop.waiting("PgSleep")
  await shop.order(1)
  await shop.invoices(4)
  await shop.open()
  await slow
  await shop.settled(5)
})

it.concurrent(
  "a restore behind PostgreSQL brings the lost runs back, and makes no invoice twice",
  options,
  async (test) => {
    const shop = await setUp(test)
    const kill = shop.start()
    await shop.order(2)
    await shop.settled(2)
    // The backup has two finished runs, and one within its step.
    await shop.close("in_commit")
    await shop.order(1)
    await shop.waiting("PgSleep")
    await shop.dkvctl("backup save backup.dkv")
    await shop.open()
    await shop.order(120)
    await shop.settled(123)

    await kill()
    rmSync(join(shop.cwd, "data"), { recursive: true })
    await shop.order(1)
    await shop.dkv("restore backup.dkv --data-dir data")
    shop.start()
    await shop.dkvctl("workflows release --all")
    await shop.settled(124)
  }
)

it.concurrent(
  "new orders get their invoices after a restore of PostgreSQL, and an empty store is refused",
  options,
  async (test) => {
    const shop = await setUp(test)
    const kill = shop.start()
    await shop.order(2)
    await shop.settled(2)
    await shop.sql("truncate orders, outbox, invoices, steps restart identity; alter sequence outbox_position restart")
    await shop.order(3)
    await shop.invoices(3)

    await kill()
    rmSync(join(shop.cwd, "data"), { recursive: true })
    await test.expect(shop.node("main.js")).rejects.toThrow("the outbox belongs to another store")
    await shop.invoices(3)
  }
)

it.concurrent(
  "a transaction fails after a caught SQL error, and one that is abandoned frees its key",
  options,
  async (test) => {
    const shop = await setUp(test)
    const run = (code: string) =>
      shop.node(
        "-e",
        `const { transaction } = await import("./database.js")
      const { once } = await import("./once.js")
      ${code}
      process.exit()`
      )
    await test.expect(run(`await transaction((db) => db.query("select 1 / 0").catch(() => {}))`)).rejects
      .toThrow("Error: the transaction is rolled back")
    const output = await run(`await new Promise((begun) => once("key", () => new Promise(() => begun())))
    const attempt = () => once("key", () => "second").catch(attempt)
    console.log(await attempt())`)
    test.expect(output).toBe("second\n")
  }
)
