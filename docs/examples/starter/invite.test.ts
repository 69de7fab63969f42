/** Each test has its own application in memory, with a clock that it moves. */
import { serveTest } from "dkv/actors/testing"
import assert from "node:assert/strict"
import { test, type TestContext } from "node:test"
import { Accepted, Invite, mail } from "./invite.ts"
import { Team } from "./team.ts"

async function setUp(t: TestContext) {
  const sent = t.mock.method(mail, "send", async () => {}).mock
  // A strict test replays each run at each wait, and fails at mistakes that production would only log.
  const app = await serveTest({ actors: [Team], workflows: [Invite] })
  t.after(() => app.close())
  return { app, mails: () => sent.calls.map((call) => call.arguments[1]) }
}

test("a user who accepts keeps the seat, and gets each mail once", async (t) => {
  const { app, mails } = await setUp(t)
  const key = await app.start(Invite, { team: "acme", user: "ann" })
  await app.skip("6 days")
  await app.emit(Invite, key, Accepted)

  assert.equal(await app.execute(Invite, { id: key, team: "acme", user: "ann" }), "ann has joined acme")
  assert.deepEqual(mails(), ["please join acme", "welcome to acme"])
  assert.deepEqual(await app.state(Team, "acme"), { seats: ["ann"] })
})

test("an invitation expires after a week, and frees its seat", async (t) => {
  const { app } = await setUp(t)
  await assert.rejects(app.execute(Invite, { team: "acme", user: "ann" }), /has expired/)
  assert.deepEqual(await app.state(Team, "acme"), { seats: [] })
})

test("a user whose invitation has expired can be invited again", async (t) => {
  const { app, mails } = await setUp(t)
  await assert.rejects(app.execute(Invite, { team: "acme", user: "ann" }), /has expired/)
  await app.start(Invite, { team: "acme", user: "ann" })
  await app.skip("1 hour")
  assert.deepEqual(mails(), ["please join acme", "please join acme"])
})

test("a user gets one seat, also after a double click or a month later", async (t) => {
  const { app, mails } = await setUp(t)
  const ann = { team: "acme", user: "ann" }
  const key = await app.start(Invite, ann)
  await app.skip("1 second")
  assert.equal(await app.execute(Invite, ann), "ann already has a seat in acme")

  await app.emit(Invite, key, Accepted)
  await app.skip("30 days")
  assert.equal(await app.execute(Invite, ann), "ann already has a seat in acme")
  assert.deepEqual(mails(), ["please join acme", "welcome to acme"])
})

test("a full team sends no invitation", async (t) => {
  const { app, mails } = await setUp(t)
  for (const user of ["ann", "bob", "eve"]) await app.start(Invite, { team: "acme", user })
  await app.skip("1 hour")

  await assert.rejects(app.execute(Invite, { team: "acme", user: "joe" }), /the team is full/)
  assert.equal(mails().length, 3)
})
