/**
 * Proposals to members, and whether they were refused. A refused proposal must never take effect, not even under a
 * later leader, because its caller may repeat it. Only a proposal with an unknown outcome may still take effect.
 *
 * A command is identified by its byte array, which raft passes unchanged from the call to the log of the same member.
 * This does not cover commands that a member forwards, nor the first command of a session's group, which is stored
 * together with the session's stamp.
 */
import type { Entry, LogIndex, Term } from "@dkv/raft"

interface Attempt {
  /** The entry that has the command, once the write has started. */
  place: { readonly index: LogIndex; readonly term: Term } | undefined
  isTurnedDown: boolean
}

export class Proposed {
  private readonly attempts = new WeakMap<Uint8Array, Attempt>()
  /** The terms of entries that must not take effect, by index. */
  private readonly dead = new Map<LogIndex, Set<Term>>()

  /** Returns the commands as new byte arrays, which identify this call. */
  begin(commands: ReadonlyArray<Uint8Array>): ReadonlyArray<Uint8Array> {
    return commands.map((command) => {
      const own = command.subarray()
      this.attempts.set(own, { place: undefined, isTurnedDown: false })
      return own
    })
  }

  /** The member that got the proposals writes them to its log. */
  writing(entries: ReadonlyArray<Entry.Entry>): void {
    for (const { data, index, term } of entries) {
      const attempt = this.attempts.get(data)
      if (attempt === undefined) continue
      attempt.place = { index, term }
      this.bury(attempt)
    }
  }

  /** The caller was told that the commands are refused. Returns the entries that have them. */
  turnDown(commands: ReadonlyArray<Uint8Array>): ReadonlyArray<NonNullable<Attempt["place"]>> {
    return commands.flatMap((command) => {
      const attempt = this.attempts.get(command)!
      attempt.isTurnedDown = true
      this.bury(attempt)
      return attempt.place ?? []
    })
  }

  isTurnedDown(index: LogIndex, term: Term): boolean {
    return this.dead.get(index)?.has(term) === true
  }

  private bury({ isTurnedDown, place }: Attempt): void {
    if (!isTurnedDown || place === undefined) return
    const terms = this.dead.get(place.index) ?? new Set()
    this.dead.set(place.index, terms.add(place.term))
  }
}
