/** `OrderRequests`, and those about streams, labels, limits, holds and schedules. */
import * as Earlier from "./OrderRequests.ts"
import { type Request, type Row, sent } from "../../http/Asker.ts"

/** Each server gets ids of its own. These leave the run `ID` with an unread event, and `ID-next` in the queue behind it. */
const ofCallers = (id: string): ReadonlyArray<Row> => [
  [`POST /call/Room/${id}/post`, ["a", "b"]],
  [`POST /call/Room/${id}/post`, ["c", "d"]],
  [`GET /state/Room/${id}`],
  [`GET /stream/Room/${id}/Lines`],
  [`GET /stream/Room/${id}/Lines?follow=false`],
  [`GET /stream/Room/${id}/Lines?follow=false&last=1`],
  [`GET /stream/Room/${id}/Lines?after=yesterday`],
  [`GET /stream/Room/${id}/Secrets`],
  [`GET /stream/Chat/${id}/Lines`],
  [`GET /changes/Chat/${id}`],
  ["POST /start/Chat", { id, line: id }],
  [`POST /emit/Chat/${id}/Say`, 1],
  [`POST /emit/Chat/${id}/Say`, "hello", { "idempotency-key": "first" }],
  [`POST /emit/Chat/${id}/Say`, "hello", { "idempotency-key": "first" }],
  [`POST /emit/Chat/${id}/Say`, "bye"],
  [`GET /changes/Chat/${id}`],
  [`GET /stream/Chat/${id}/Lines?follow=false`],
  ["POST /start/Chat", { id: `${id}-next`, line: id }],
  [`GET /result/Chat/${id}-next?timeout=0`]
]

const ofEnds = (id: string): ReadonlyArray<Row> => [
  [`POST /emit/Chat/${id}/Go`],
  [`GET /result/Chat/${id}`],
  [`GET /changes/Chat/${id}`],
  [`GET /stream/Chat/${id}/Lines?follow=false`],
  [`POST /emit/Chat/${id}/Say`, "too late"]
]

const ofOperators: ReadonlyArray<Row> = [
  ["GET /streams?type=Room&id=member"],
  ["GET /entries?type=Room&id=member&stream=Secrets"],
  ["GET /entries?type=Room&id=member&stream=Lines&limit=1"],
  ["GET /entries?type=Room&id=member&stream=Lines&after=POSITION"],
  ["GET /workflow-entries?name=Chat&id=member&stream=Lines"],
  ["GET /workflow-entries?name=Chat&id=absent&stream=Lines"],
  ["POST /workflow/signal", { name: "Chat", id: "member", event: "Say", value: "unread", idempotencyKey: "signal" }],
  ["GET /workflow?name=Chat&id=member"],
  ["GET /workflow?name=Chat&id=member-next"],
  ["GET /workflows?label=line=member&label=last=hello"],
  ["GET /workflows?label=line"],
  ["GET /workflows?waitsFor=member"],
  ["GET /workflow-counts?label=line=member"],
  ["POST /workflow/kill-all", { waitsFor: "member" }],
  ["GET /result/Chat/member-next"],
  ["POST /workflow/purge-all", { label: ["line=member"], status: "failed" }]
]

const ofHolds: ReadonlyArray<Row> = [
  ["POST /hold", { name: "Order" }],
  ["POST /hold", { name: "Absent" }],
  ["GET /holds"],
  ["GET /workflow-counts?name=Order"],
  ["POST /release", { name: "Order" }]
]

const ofSchedules: ReadonlyArray<Row> = [
  ["GET /schedules"],
  ["POST /schedules/pause", { name: "yearly" }],
  ["POST /schedules/pause", { name: "absent" }],
  ["POST /schedules/resume", { name: "yearly" }],
  ["POST /schedules/cancel", { name: "yearly" }],
  ["POST /schedules/backfill", { name: "yearly", from: "2020-01-01", until: "2020-06-01" }],
  ["GET /workflows?name=Billing"]
]

export const all: ReadonlyArray<Request> = [
  ...Earlier.all,
  ...[...ofCallers("member"), ...ofOperators, ...ofEnds("member")].map(sent("member")),
  ...[...ofCallers("own"), ...ofEnds("own")].map(sent("own")),
  ...[...ofHolds, ...ofSchedules].map(sent("member"))
]
