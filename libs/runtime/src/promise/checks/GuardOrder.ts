/**
 * The `await` of a new guard lets other branches go first. Steps with one name would then swap their records:
 *
 *     items.map(async (item) => { if (item.isBig && await run.since("check")) …; await run.step("charge", …) })
 */
import type { Body } from "@dkv/workflows/body/Body"
import * as Format from "@dkv/workflows/journal/Format"

/** That of one execution of a body. Mutable. */
export class GuardOrder {
  private readonly body: Body
  /** The new guard whose answer no code has got. */
  private pending: string | undefined
  /** By their names: the steps that have overtaken a guard, with the turn in which they did. */
  private readonly ahead = new Map<string, { readonly guard: string; readonly turn: object }>()

  constructor(body: Body) {
    this.body = body
  }

  onGuard(name: string): void {
    const { journal, turn } = this.body.state
    if (turn.kind === "new" || journal.entries.has(Format.keyOf({ kind: "marker", name }))) return
    this.pending = name
    queueMicrotask(() => this.pending = undefined)
  }

  onStep(name: string): void {
    const { turn } = this.body.state
    if (this.pending !== undefined) return void this.ahead.set(name, { guard: this.pending, turn })
    const ahead = this.ahead.get(name)
    if (ahead?.turn !== turn) return
    this.body.block(
      `its new guard "${ahead.guard}" may have changed the order of the steps "${name}": await since() once, before the branches begin`
    )
  }
}
