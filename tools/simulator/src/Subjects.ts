/** The three simulations, with what each counts and its planted bugs. */
import * as ActorsPlanted from "./ActorsPlanted.ts"
import * as GossipPlanted from "./GossipPlanted.ts"
import * as Planted from "./Planted.ts"
import type * as Protocol from "./Protocol.ts"
import { actorNames, gossipNames, type Names, raftNames } from "./Summary.ts"

/** Undefined is the store. */
export type Subject = Protocol.Job["subject"]

export interface Bug extends Planted.Planted {
  readonly subject: Subject
}

export const all: ReadonlyArray<Subject> = [undefined, "gossip", "actors"]

const table = {
  store: { names: raftNames, planted: Planted.planted },
  gossip: { names: gossipNames, planted: GossipPlanted.planted },
  actors: { names: actorNames, planted: ActorsPlanted.planted }
}

export const titleOf = (subject: Subject): keyof typeof table => subject ?? "store"

export const namesOf = (subject: Subject): Names => table[titleOf(subject)].names

export const bugsOf = (subject: Subject): ReadonlyArray<Bug> =>
  table[titleOf(subject)].planted.map((bug) => ({ ...bug, subject }))

/** The command that repeats a seed. */
export const replayOf = (seed: number, without: ReadonlyArray<string>, subject?: Subject): string =>
  `npm run sim -- ${subject === undefined ? "" : `--${subject} `}--seed ${seed}${
    without.length === 0 ? "" : ` --without ${without.join(",")}`
  }`
