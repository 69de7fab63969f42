/** The load on a simulated cluster. At the end it checks whether the replies are consistent. */
import type { MemberId } from "@dkv/raft"
import { name } from "../Names.ts"
import type { Options } from "./Options.ts"
import type { SimMember } from "./SimMember.ts"

export interface Verdict {
  readonly failure: string | undefined
  /** How much of the history was proven to be linearizable. */
  readonly proven: string
  /** A picture of the part of the history that is not linearizable. */
  readonly picture: string | undefined
}

/** A load starts by itself when it is created. */
export interface Load<Services = never> {
  /** The number of successful calls. */
  readonly acknowledged: number
  /** How many calls ended in each way. */
  readonly outcomes: ReadonlyMap<string, number>
  /** Makes new calls to `members` until they succeed. Then makes the rest of the calls. */
  readonly probe: (members: ReadonlyArray<SimMember<Services>>) => void
  /** Whether those calls have succeeded and no others are left. */
  readonly probed: boolean
  /** What it waits for while it is not `probed`, for the report of a failure. */
  readonly awaited?: string
  /**
   * Calls each of `members` with a client that knows no other member. There are no faults any more. `done` gets the
   * names of the members that did not serve.
   */
  readonly askEach: (
    members: ReadonlyArray<SimMember<Services>>,
    done: (unanswered: ReadonlyArray<string>) => void
  ) => void
  readonly verdict: () => Verdict
}

/**
 * Returns the mean time until a caller's next call. It is chosen so that all calls are made when the run ends, so
 * callers become faster after a time without replies.
 */
export const pauseMeanMillis = (
  { millis, operations }: Options,
  { callers, issued, now }: { readonly callers: number; readonly issued: number; readonly now: number }
): number => Math.max(0, millis - now) * callers / Math.max(1, operations - issued)

/** What a load waits for that probes with some calls, and then makes the rest. */
export const awaitedCalls = ({ operations }: Options, issued: number, isAnswered: boolean): string =>
  isAnswered ? `the last ${operations - issued} calls` : "the answers to its probes"

/** The most calls of one caller after healing. A core that works finishes them long before its deadline. */
const restMax = 100

/** Returns how many callers make the rest of the calls after healing. */
export const restCallers = ({ callers, clients, operations }: Options, issued: number): number =>
  Math.max(callers * clients, Math.ceil((operations - issued) / restMax))

/** Calls every member, and returns the names of those that did not serve. */
export const collect = <Member extends { readonly id: MemberId }>(
  members: ReadonlyArray<Member>,
  ask: (member: Member, answered: (carriedOut: boolean) => void) => void,
  done: (unanswered: ReadonlyArray<string>) => void
): void => {
  const unanswered: Array<string> = []
  let open = members.length
  for (const member of members) {
    ask(member, (carriedOut) => {
      if (!carriedOut) unanswered.push(name(member.id))
      if (--open === 0) done(unanswered)
    })
  }
}
