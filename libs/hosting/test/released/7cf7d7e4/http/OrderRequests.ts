/**
 * Requests to the basic routes of actors and workflows. A `GET` is repeated until it gets its answer. So one
 * stands wherever a later request needs the effect of an earlier one.
 */
import { type Request, type Row, sent } from "../../http/Asker.ts"

const order = (id: string, kind: string): object => ({ id, kind })

const run = (id: string, more?: object): object => ({ name: "Order", id, ...more })

const listed = ({ id, message, type }: Record<string, unknown>): object => ({ type, id, message })

const ofMessages: ReadonlyArray<Row> = [
  ["GET "],
  ["GET /runners"],
  ["POST /call/Cart/ann/add", { count: 2 }],
  ["POST /send/Cart/ann/add?delay=1h", { count: 1 }],
  ["POST /send/Cart/ann/crash"],
  ["GET /blocked"],
  ["GET /failed"],
  ["GET /inbox?type=Cart&id=blocked"],
  ["GET /slow"],
  ["GET /counts"],
  ["GET /states?type=Cart&limit=10"],
  ["GET /state?type=Cart&id=ann"],
  ["GET /state?type=Cart&id=absent"],
  ["GET /state?type=Cart"],
  ["GET /states?prefix=other/"],
  ["GET /timers?type=Cart"],
  ["POST /cancel", listed],
  ["GET /timers?type=Cart"],
  ["POST /cancel", { type: "Cart", id: "ann", message: "1" }],
  ["GET /failed?type=Cart&id=ann&limit=1"],
  ["POST /retry", ({ message }: Record<string, unknown>) => ({ message })],
  ["POST /retry-failed", { type: "Vault" }]
]

const ofRuns: ReadonlyArray<Row> = [
  ["POST /execute/Order", order("quick", "quick")],
  ["POST /execute/Order", order("refused", "refused")],
  ["POST /start/Order", order("paused", "paused")],
  ["POST /start/Order", order("ann", "waiting")],
  ["GET /workflow?name=Order&id=quick"],
  ["GET /workflow?name=Order&id=refused"],
  ["GET /workflow?name=Order&id=paused"],
  ["GET /workflow?name=Order&id=ann"],
  ["GET /workflow?name=Parcel&id=ann"],
  ["GET /workflow?name=Order&id=absent"],
  ["GET /workflows?name=Order&status=failed&since=1h"],
  ["GET /workflows?name=Order&limit=1"],
  ["GET /workflows?until=2020-01-01"],
  ["GET /workflows?since=Monday"],
  ["GET /workflow-counts"],
  ["GET /search?id=ann"],
  ["POST /workflow/signal", run("ann", { event: "Approved", value: { by: 1 } })],
  ["POST /workflow/signal", run("ann", { event: "Approved", value: { by: "bob" } })],
  ["GET /result/Order/ann"],
  ["POST /workflow/skip", run("paused", { step: "pay" })],
  ["POST /workflow/resume", run("paused")],
  ["GET /workflow?name=Order&id=paused"],
  ["POST /workflow/kill", run("paused")],
  ["GET /result/Order/paused"],
  ["POST /workflow/kill", run("absent")],
  ["POST /workflow/restart", run("quick", { from: "pay" })],
  ["GET /result/Order/quick"],
  ["POST /workflow/purge", run("refused")],
  ["GET /result/Order/refused"],
  ["POST /start/Order", order("interrupted", "waiting")],
  ["GET /workflow?name=Order&id=interrupted"],
  ["POST /workflow/interrupt", run("interrupted")],
  ["GET /result/Order/interrupted"],
  ["POST /start/Order", order("last", "waiting")],
  ["GET /workflow?name=Order&id=last"],
  ["GET /workflow-counts?name=Order"],
  ["POST /workflow/signal-all", { name: "Order", status: "suspended", event: "Approved", value: { by: "all" } }],
  ["GET /result/Order/last"],
  ["GET /workflow-counts?name=Order"],
  ["POST /workflow/resume-all", { status: "paused" }],
  ["POST /workflow/skip-all", { status: "blocked", step: "pay" }],
  ["POST /workflow/restart-all", { status: "paused", from: "pay" }],
  ["POST /workflow/interrupt-all", { name: "Order" }],
  ["POST /workflow/kill-all", {}],
  ["POST /workflow/kill-all", { name: "Parcel" }],
  ["POST /workflow/purge-all", { name: "Order", status: "failed" }],
  ["GET /totals"]
]

/** Both servers have these routes. Each gets ids of its own. */
const ofCallers = (id: string): ReadonlyArray<Row> => [
  ["GET /schemas"],
  ["GET /openapi.json"],
  [`GET /state/Cart/${id}%2F%C3%BC`],
  [`POST /call/Cart/${id}%2F%C3%BC/add`, { count: 1 }],
  [`POST /call/Cart/${id}%2F%C3%BC/add?timeout=1m`, { count: 2 }, { "idempotency-key": "call" }],
  [`POST /call/Cart/${id}%2F%C3%BC/add`, { count: 2 }, { "idempotency-key": `"call"` }],
  [`POST /send/Cart/${id}%2F%C3%BC/add`, { count: 4 }, { "idempotency-key": "send" }],
  [`POST /send/Cart/${id}%2F%C3%BC/add`, { count: 4 }, { "idempotency-key": "send" }],
  [`POST /send/Cart/${id}%2F%C3%BC/add?delay=1h`, { count: 80 }],
  [`POST /call/Cart/${id}%2F%C3%BC/touch`],
  [`GET /state/Cart/${id}%2F%C3%BC`],
  [`GET /changes/Cart/${id}%2F%C3%BC`],
  [`POST /call/Cart/${id}/add`, { count: "one" }],
  [`POST /call/Cart/${id}/add?timeout=soon`, { count: 1 }],
  [`POST /call/Cart/${id}/add`, { count: 1 }, { origin: "https://other.example" }],
  [`POST /call/Cart/${id}/refuse`],
  [`POST /call/Cart/${id}/crash`],
  [`POST /call/Cart/${id}/secret`],
  [`GET /call/Cart/${id}/touch`],
  ["POST /call/Cart/blocked/touch?timeout=500ms"],
  [`POST /call/Vault/${id}/open`],
  [`GET /state/Vault/${id}`],
  ["POST /execute/Order", order(`${id}-quick`, "quick")],
  ["POST /execute/Order", order(`${id}-quick`, "refused")],
  ["POST /execute/Order", order(`${id}-refused`, "refused")],
  ["POST /execute/Order", order(`${id}-buggy`, "buggy")],
  ["POST /execute/Order", { id }],
  ["POST /start/Parcel", { id }],
  ["POST /start/Order", order(`${id}-paused`, "paused")],
  [`GET /result/Order/${id}-paused?timeout=0`],
  [`GET /result/Order/${id}`],
  [`POST /emit/Order/${id}/Approved`, { by: "ann" }],
  ["POST /start/Order", order(id, "waiting")],
  ["POST /start/Order", order(id, "waiting")],
  [`GET /result/Order/${id}?timeout=0`],
  [`POST /emit/Order/${id}/Approved`, { by: 1 }],
  [`POST /emit/Order/${id}/Unknown`],
  [`POST /emit/Order/${id}/Approved`, { by: "ann" }],
  [`POST /emit/Order/${id}/Approved`, { by: "bob" }],
  [`GET /result/Order/${id}`],
  [`POST /emit/Order/${id}/Approved`, { by: "ann" }],
  [`GET /result/Order/${id}-refused`]
]

export const all: ReadonlyArray<Request> = [
  ...[...ofMessages, ...ofRuns, ...ofCallers("member")].map(sent("member")),
  ...ofCallers("own").map(sent("own"))
]
