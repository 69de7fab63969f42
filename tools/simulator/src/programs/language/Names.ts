/** The names that dkv gets. They contain the number of their program, so a line of the log belongs to one program. */
import type { EventName, Sleep, Step } from "./Program.ts"

export const run = (program: number, index: number): string => `p${program}${"abc"[index]}`

export const event = (program: number, name: EventName): string => `${name}P${program}`

/** The keys of the limits on runs. */
export const limits = (program: number): readonly [wide: string, narrow: string] => [`pair${program}`, `turn${program}`]

export const marker = (id: number): string => `since${id}`

export const former = (program: number, op: Step | Sleep): string =>
  `${op.kind === "step" && op.isShared ? "item" : `${op.kind}${op.id}`}P${program}`

export const present = (program: number, op: Step | Sleep): string =>
  op.isRenamed ? `new${op.id}P${program}` : former(program, op)

/** Whether a text has this name as a whole word. */
export const isIn = (text: string, name: string): boolean => new RegExp(`\\b${name}\\b`).test(text)
