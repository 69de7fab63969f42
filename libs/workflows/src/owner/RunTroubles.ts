/** The reports of runs for the hook of the program. */
import { Cause, Exit } from "effect"
import { hash } from "node:crypto"
import * as Troubles from "@dkv/shards/delivery/outbox/Troubles"
import type { Changes } from "@dkv/shards/storage/Changes"
import { decodeDefect } from "@dkv/shards/storage/encoding/Codecs"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import type { RunServices } from "./RunServices.ts"

interface Run {
  readonly shared: RunServices
  readonly journal: Journal
}

export interface Stop extends Pick<Troubles.Trouble, "error" | "sinceMillis" | "status"> {
  readonly stack: string | undefined
  readonly isDeclared?: boolean
}

/** It follows the write of that status. */
export const report = ({ journal, shared: { sender } }: Run, changes: Changes, stop: Stop): void => {
  if (!sender.troubles.hasHook) return
  const start = journal.start!
  const { address, requestId } = start.envelope
  // A blocked run has no reply. It is replayed again and again, and may run for a moment each time.
  const place = [requestId, journal.head?.generation ?? 0, journal.entries.size]
  Troubles.report(sender, changes, address, {
    isDeclared: false,
    ...stop,
    key: stop.status === "blocked" ? hash("sha256", JSON.stringify(place), "hex").slice(0, 20) : journal.replyId!,
    kind: "run",
    name: Format.nameOf(address),
    id: start.ownKey ?? address.entityId,
    title: `${Format.titleOf(start)} ${stop.status === "failed" ? "has failed" : `is ${stop.status}`}`
  })
}

/** An interrupt and a kill are no trouble. `given` is a success if the result could not be stored. */
export const reportFailure = (
  run: Run,
  changes: Changes,
  given: Exits.Any,
  stored: Exits.CauseJson,
  sinceMillis: number
): void => {
  const isInterrupt = stored.every(({ _tag }) => _tag === "Interrupt")
  if (!run.shared.sender.troubles.hasHook || isInterrupt || run.journal.events.has(Format.control.kill)) return
  const died = stored.find((reason) => reason._tag === "Die")
  const error = Exits.reasonOf(Exit.isFailure(given) ? given.cause : Cause.die(decodeDefect(died?.defect ?? null)))
  report(run, changes, {
    status: "failed",
    error,
    stack: Exits.stackOf(stored),
    isDeclared: died === undefined,
    sinceMillis
  })
}

/** The body has gone on after schemas have refused its payloads. One turn makes one report. */
export const reportRefused = (
  { journal: { head, start }, shared: { sender } }: Run,
  changes: Changes,
  turn: Format.Entry,
  reasons: ReadonlyArray<string>
): void => {
  const { address, requestId } = start!.envelope
  Troubles.report(sender, changes, address, {
    key: hash("sha256", JSON.stringify([requestId, head?.generation, Format.keyOf(turn)]), "hex").slice(0, 20),
    kind: "message",
    status: "failed",
    name: Format.nameOf(address),
    id: start!.ownKey ?? address.entityId,
    title: `${Format.titleOf(start!)} could not send ${
      reasons.length === 1 ? "a payload" : `${reasons.length} payloads`
    }`,
    error: reasons[0]!,
    stack: undefined,
    isDeclared: false,
    sinceMillis: turn.turnAt ?? turn.endedAt ?? turn.startedAt
  })
}
