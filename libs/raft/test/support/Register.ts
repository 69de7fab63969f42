/** A state machine for tests: remembers every command in order, and answers each with its position. */
import { Effect, Option } from "effect"
import * as MetaCodec from "../../src/codec/MetaCodec.ts"
import { VolatileMeta } from "../../src/volatile/VolatileMeta.ts"
import type { StateMachine } from "../../src/index.ts"
import type { StateMachineError } from "../../src/StateMachine.ts"

interface Picture {
  readonly raft: {
    readonly head: ReadonlyArray<number>
    readonly records: ReadonlyArray<readonly [key: ReadonlyArray<number>, value: ReadonlyArray<number>]>
  }
  readonly part: ReadonlyArray<string>
}

export class Register {
  commands: Array<string> = []
  /** Raft's bookkeeping. */
  meta = new VolatileMeta({ head: Option.none(), records: [] })
  /** What the next batches, or pictures of the state, fail with until the state is replaced. */
  damage: { readonly apply?: StateMachineError; readonly snapshot?: StateMachineError } = {}
  /** What the next snapshots are refused with. */
  refusal: StateMachineError | undefined
  installs = 0
  /** Runs right before and right after a snapshot replaces the state. */
  onInstall: (when: "before" | "after") => void = () => {}
  /** Fills answers up to so many bytes. */
  answerBytes = 0

  copy(): Register {
    return Object.assign(new Register(), { commands: this.commands.slice(), meta: new VolatileMeta(this.meta.copy()) })
  }

  /** Raft's position in the state. */
  head(): MetaCodec.Head {
    return MetaCodec.decodeHead(Option.getOrThrow(this.meta.copy().head))
  }

  /** A copy of the state as it is now. */
  private picture(): StateMachine.SnapshotReader {
    const { head, records } = this.meta.copy()
    const raft = {
      head: Array.from(Option.getOrThrow(head)),
      records: records.map(([key, value]) => [Array.from(key), Array.from(value)] as const)
    }
    const all = this.commands.slice()
    return {
      read: (cursor) =>
        Effect.sync(() => {
          const from = cursor.length === 0 ? 0 : Number(text(cursor))
          const part = all.slice(from, from + 10)
          const data = bytes(JSON.stringify({ raft, part }))
          const next = from + 10
          return { data, next: next < all.length ? Option.some(bytes(String(next))) : Option.none() }
        })
    }
  }

  service(): StateMachine.StateMachine["Service"] {
    return {
      recover: Effect.sync(() => this.meta.copy()),
      apply: (commands, meta) =>
        Effect.suspend(() => {
          if (this.damage.apply !== undefined) return Effect.fail(this.damage.apply)
          const results = commands.map((entry) => {
            this.commands.push(text(entry.data))
            return bytes(String(this.commands.length).padEnd(this.answerBytes))
          })
          this.meta.keep(meta, results)
          return Effect.succeed(results)
        }),
      flush: Effect.void,
      salvage: Effect.sync(() => this.picture()),
      snapshot: Effect.suspend(() =>
        this.damage.snapshot === undefined ? Effect.sync(() => this.picture()) : Effect.fail(this.damage.snapshot)
      ),
      install: Effect.sync(() => {
        const received: Array<string> = []
        let raft: Picture["raft"] | undefined
        return {
          write: (chunk) =>
            Effect.suspend(() => {
              if (this.refusal !== undefined) return Effect.fail(this.refusal)
              const value = JSON.parse(text(chunk)) as Picture
              raft = value.raft
              received.push(...value.part)
              return Effect.void
            }),
          commit: Effect.sync(() => {
            this.onInstall("before")
            this.installs++
            this.damage = {}
            this.commands = received
            this.meta = new VolatileMeta({
              head: Option.some(Uint8Array.from(raft!.head)),
              records: raft!.records.map(([key, value]) => [Uint8Array.from(key), Uint8Array.from(value)])
            })
            this.onInstall("after")
          })
        }
      })
    }
  }
}

export const bytes = (value: string): Uint8Array => new TextEncoder().encode(value)
export const text = (value: Uint8Array): string => new TextDecoder().decode(value)
