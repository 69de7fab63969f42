/** The rules that the simulator checks, how often it checked each, and the first violation. */

/** All rules. The list shows which rules a run never checked. */
export const names = [
  // Raft paper, figure 3
  "election safety",
  "leader completeness",
  "log matching",
  "state machine safety",
  // elections
  "a vote is durable before it is sent",
  "one vote per term",
  "a leader's own vote is durable",
  "a quorum of durable votes elects",
  "no new leader is elected during a lease",
  // replication
  "an acknowledgement follows its sync",
  "the term of a reply is durable",
  "a quorum holds each committed entry",
  "a committed entry has the promised copies",
  "quorums of successive configurations overlap",
  "a member gets only what its program knows",
  "all members apply a command at the same level",
  // witnesses
  "a witness holds no data",
  "a witness gets an entry after a disk has its data",
  // indexes and terms
  "terms grow",
  "the commit index grows",
  "applied indexes grow",
  "only committed entries are applied",
  // disks
  "term and vote survive a restart",
  "synced entries survive a restart",
  "a log returns entries as they were written",
  // members
  "a member whose log lost its end is fenced",
  "a member stops only because of a fault",
  "a member shuts down in time",
  "queues stay within their limits",
  "members that applied the same have the same state",
  "members have the same hash at a revision",
  "an alarm stops puts until it is disarmed",
  "a membership call returns by its deadline",
  "a refused proposal never takes effect",
  // continuous backups
  "a backup catches up",
  "a restore equals the history at a committed index",
  // clients
  "a call ends by its deadline",
  "without faults every call succeeds",
  "a stale read shows a state that existed",
  "a bounded read is no staler than its bound",
  "a call fails only with documented errors",
  "closing a client ends its calls",
  "a client closes in time",
  "results agree with a sequential model",
  "a transaction takes effect at most once, and not after a refusal",
  "a lease does not end early",
  "a watch delivers each revision once, in order",
  "a watch misses no change",
  "a watch delivers what was written",
  "progress never overtakes a change",
  "requested progress covers every acknowledged write",
  "a watch ends only after a compaction",
  "a write that is refused has no effect",
  "a user who has the right is never denied",
  "a lock has one holder at a time, and a new token for each"
] as const

export type Rule = typeof names[number]

export class Rules {
  /** The first rule that was broken, with details. */
  violation: string | undefined
  /** How often each rule was checked. */
  readonly looks = new Map<Rule, number>(names.map((rule) => [rule, 0]))

  /** Checks a rule once. Only the first violation of a run is kept. */
  check(rule: Rule, holds: boolean, message: () => string): void {
    this.looks.set(rule, this.looks.get(rule)! + 1)
    if (!holds) this.violation ??= `${rule}: ${message()}`
  }
}
