/**
 * Counts events of a run that are not faults: how the cluster was set up, and rare actions of members. The summary
 * shows which of them never happened.
 */
export const names = [
  "runs with witnesses",
  "runs with small queues",
  "runs with leader leases",
  "runs with priorities",
  "runs in which dead members are replaced",
  "runs with fibers in random order",
  "runs with clocks that drift",
  "runs that begin with an older program",
  "partitions into three sides",
  "partitions with a bridge",
  "disks that hung",
  "members restarted",
  "writes interrupted by a crash",
  "levels raised",
  "logs compacted",
  "snapshots installed",
  "snapshots installed by witnesses",
  "votes of witnesses",
  "commits that needed a witness",
  "runs of members that repair themselves",
  "members that waited without data",
  "members fenced",
  "members rebuilt by themselves",
  "failed requests to a bucket",
  "bases of backups"
] as const
export type Event = (typeof names)[number]

export class Events {
  readonly counts = new Map<Event, number>(names.map((name) => [name, 0]))

  add(event: Event, count = 1): void {
    this.counts.set(event, this.counts.get(event)! + count)
  }
}
