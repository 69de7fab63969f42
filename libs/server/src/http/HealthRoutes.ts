/**
 * Health and version over HTTP, in the format of etcd (`etcdhttp/health.go`, `etcdhttp/version.go`), so that probes for
 * etcd work. `/livez` checks this member only. `/readyz` and `/health` check whether it can serve a linearizable read.
 * A witness has no data to serve, so it is never ready. It is healthy if it is connected to a leader.
 *
 * Any alarm fails `/health`, and the alarm `Corrupt` also fails `/readyz`. `exclude` leaves out an alarm by etcd's name
 * for it, and for `/livez` and `/readyz` also a check.
 */
import type { Admin } from "@dkv/protocol"
import { Effect, Layer, Option } from "effect"
import * as Backend from "../backend/Backend.ts"
import * as EtcdVersion from "./EtcdVersion.ts"
import { HttpRoutes, json, notFound, onlyGet, text, whole } from "./HttpRoutes.ts"
import type { Answer, Request } from "./HttpRoutes.ts"
import type { MemberInfo } from "../backend/parts/MemberInfo.ts"

/** `run` returns what is wrong, or none. */
interface Check {
  readonly name: "data_corruption" | "serializable_read" | "linearizable_read" | "non_learner"
  readonly run: (excluded: ReadonlySet<string>) => Effect.Effect<Option.Option<string>>
}

/** Adds `/health`, `/livez`, `/readyz` and `/version`. */
export const layer: Layer.Layer<never, never, HttpRoutes | Backend.Backend> = Layer.effectDiscard(
  Effect.gen(function*() {
    const { health: member, info } = yield* Backend.Backend
    const routes = yield* HttpRoutes
    const { alarms = Effect.succeed([]) } = member
    const sound: Check = {
      name: "data_corruption",
      run: (excluded) =>
        Effect.zipWith(
          member.sound,
          alarms,
          (damage, raised) =>
            Option.orElse(
              damage,
              () =>
                namesOf(raised, excluded).includes("CORRUPT") ? Option.some("alarm activated: CORRUPT") : Option.none()
            )
        )
    }
    const serving: Check = { name: "serializable_read", run: () => member.serving }
    const linearizable: Check = { name: "linearizable_read", run: () => member.linearizable }
    const following: Check = { name: "linearizable_read", run: () => member.following }
    const nonLearner: Check = { name: "non_learner", run: () => member.nonLearner }
    yield* routes.add("health", onlyGet(whole(({ url }) => health(url, alarms, serving, following))))
    yield* routes.add("livez", onlyGet(checks("livez", [serving])))
    yield* routes.add("readyz", onlyGet(checks("readyz", [sound, serving, linearizable, nonLearner])))
    yield* routes.add("version", onlyGet(whole(() => Effect.succeed(json(200, versionOf(info))))))
  })
)

const versionOf = ({ name, version }: MemberInfo["Service"]) => ({
  etcdserver: EtcdVersion.server,
  etcdcluster: EtcdVersion.cluster,
  storage: EtcdVersion.cluster,
  dkv: version,
  name
})

type Alarms = ReadonlyArray<Admin.Alarm["kind"]>

const namesOf = (alarms: Alarms, excluded: ReadonlySet<string>): ReadonlyArray<string> =>
  alarms.map((kind) => kind.toUpperCase()).filter((name) => !excluded.has(name))

const excludedBy = (url: URL): ReadonlySet<string> => new Set(url.searchParams.getAll("exclude"))

const health = Effect.fnUntraced(function*(url: URL, alarms: Effect.Effect<Alarms>, serving: Check, following: Check) {
  const [alarm] = namesOf(yield* alarms, excludedBy(url))
  if (alarm !== undefined) return json(503, { health: "false", reason: `ALARM ${alarm}` })
  const asked = url.searchParams.get("serializable") === "true" ? [serving] : [serving, following]
  const failed = yield* failures(asked, new Set())
  const reason = failed.map(({ reason }) => reason).join("; ")
  return json(failed.length === 0 ? 200 : 503, { health: String(failed.length === 0), reason })
})

/** Runs all checks, or the one in the path, without those that the query excludes. */
const checks = (name: string, all: ReadonlyArray<Check>) => ({ rest, url }: Request): Effect.Effect<Answer> => {
  const chosen = rest.length === 0 ? all : all.filter((check) => check.name === rest[0])
  if (chosen.length === 0 || rest.length > 1) return notFound
  const excluded = excludedBy(url)
  return Effect.map(failures(chosen, excluded), (failed) => {
    if (failed.length === 0 && !url.searchParams.has("verbose")) return text(200, "ok\n")
    const lines = chosen.map((check) => {
      if (excluded.has(check.name)) return `[+]${check.name} excluded: ok\n`
      const failure = failed.find((each) => each.name === check.name)
      return failure === undefined ? `[+]${check.name} ok\n` : `[-]${check.name} failed: ${failure.reason}\n`
    })
    return failed.length === 0
      ? text(200, `${lines.join("")}ok\n`)
      : text(503, `${lines.join("")}${name} check failed\n`)
  })
}

const failures = (all: ReadonlyArray<Check>, excluded: ReadonlySet<string>) =>
  Effect.map(
    Effect.forEach(
      all.filter((check) => !excluded.has(check.name)),
      (check) => Effect.map(check.run(excluded), (reason) => ({ name: check.name, reason })),
      { concurrency: "unbounded" }
    ),
    (found) => found.flatMap(({ name, reason }) => Option.isSome(reason) ? [{ name, reason: reason.value }] : [])
  )
