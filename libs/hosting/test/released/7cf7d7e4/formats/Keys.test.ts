/** Each key of actors has the form that 7cf7d7e4 has given it. This file has passed on that release, so its strings must not change. */
import { Layout } from "@dkv/runtime/internal"
import { expect, it } from "@effect/vitest"

const layout = new Layout.Layout("")
const entity = { entityType: "Workflow/A%", entityId: "b/c" }
const address = { ...entity, shardId: { group: "default", id: 7 } }
const name = { requestId: "8191", address, tag: "run" }

const both = "Workflow%2FA%25/b%2Fc"
const request = "0000000000001fff"
const time = "0000000000000005"

type Member = keyof Layout.Layout

/** A later layout adds its keys here. */
const keys: {
  readonly [Name in Member]: Layout.Layout[Name] extends (...given: infer Given) => string
    ? readonly [key: string, ...Given]
    : readonly [key: string]
} = {
  prefix: [""],
  settings: ["settings"],
  runners: ["runner/"],
  machines: ["machine/"],
  waiting: ["waiting/"],
  locks: ["lock/"],
  evicted: ["evicted/"],
  unreachable: ["unreachable/"],
  shards: ["shard/"],
  states: ["state/"],
  firstFields: ["fields/"],
  types: ["type/"],
  exposed: ["exposed/"],
  runs: ["run/"],
  runsAreListed: ["runs-are-listed"],
  requestsOfWorkflows: ["request/Workflow%2F"],
  allRequests: ["request/"],
  allResults: ["result/"],
  allEnded: ["ended/"],
  allRemoved: ["removed/"],
  allStreams: ["stream/"],
  discarded: ["discarded/"],
  disks: ["disks"],
  backupTrouble: ["backup-trouble"],
  retentions: ["retention/"],
  sharedJournal: ["journal/"],
  sharedLists: ["completed/"],
  secrets: ["secret/"],
  holds: ["hold/"],
  holdOfAll: ["hold/all"],
  allLarge: ["large/"],
  allParts: ["part/"],
  large: [`large/${both}/hash`, entity, "hash"],
  parts: [`part/${both}/hash/`, entity, "hash"],
  schedules: ["schedule/"],
  declarations: ["declared/"],

  shard: ["shard/default:7/", "default:7"],
  inbox: ["shard/default:7/inbox/", "default:7"],
  mailbox: [`shard/default:7/inbox/${both}/`, address],
  pending: [`shard/default:7/inbox/${both}/${request}`, name],
  timers: ["shard/default:7/timer/", "default:7"],
  timer: [`shard/default:7/timer/${time}/${request}`, name, 5],
  requestsOfType: ["request/a%2Fb/", "a/b"],
  requests: [`request/${both}/journal/`, entity, "journal"],
  keyed: [`request/${both}/journal/=step%2Fpay`, entity, "journal", "step/pay"],
  request: [`request/${both}/run/#${request}`, name],
  repliesOfSender: ["reply/1/", "8191"],
  replies: [`reply/1/${request}`, "8191"],
  allFinished: ["finished/failed/", "failed"],
  finished: [`finished/replies/${time}/${request}`, "replies", 5, "8191"],
  ended: [`ended/a%2Fb/${time}/${request}`, "a/b", 5, "8191"],
  retention: ["retention/a%2Fb", "a/b"],
  secret: ["secret/a%2Fb", "a/b"],
  hold: ["hold/workflow/a%2Fb", "a/b"],
  schedule: ["schedule/a%2Fb", "a/b"],
  state: [`state/${both}`, entity],
  result: [`result/${both}/a%2Fb`, entity, "a/b"],
  timerName: [`timer/${both}/a%2Fb`, entity, "a/b"],
  run: [`run/paused/Workflow%2FA%25/${time}/b%2Fc`, "paused", entity, 5],
  labelled: ["label/a%2Fb/c%25/", "a/b", "c%"],
  startRequests: [`start/${both}/`, entity],
  replacement: [`start/${both}/replace`, entity],
  output: [`output/${both}`, entity],
  runLock: [`request/${both}/lock/=`, entity],
  removed: [`removed/${both}`, entity],
  limit: ["limit/a%2Fb", "a/b"],
  relayedRequests: ["relay/request/a", "a"],
  relayedReplies: ["relay/reply/a", "a"],
  credential: ["caller/9", 9],
  connection: ["caller/9/a%2Fb", 9, "a/b"],
  inUse: ["in-use/default:7", "default:7"],
  suspect: [`suspect/${request}`, "8191"],
  convictions: ["suspect/a%2Fb/", "a/b"],
  notices: ["notice/blocked/", "blocked"],
  notice: [`notice/slow/${both}/${request}`, "slow", entity, "8191"]
}

it("each key has the form that 7cf7d7e4 has given it", () => {
  const members = [...Object.keys(layout), ...Object.getOwnPropertyNames(Layout.Layout.prototype)]
  expect(members.sort()).toEqual([...Object.keys(keys), "constructor"].sort())
  for (const [member, [key, ...given]] of Object.entries(keys)) {
    const found = layout[member as Member]
    expect(typeof found === "string" ? found : Reflect.apply(found, layout, given), member).toBe(key)
  }
})

it("a part of a key is hashed above 512 characters", () => {
  expect(Layout.part("a".repeat(512))).toHaveLength(512)
  expect(Layout.part("a".repeat(513))).toBe("%%de3c23b60575ccb08bf88ea62bd635b853b0d215228e4b8feec537f7bcddea8b")
})
