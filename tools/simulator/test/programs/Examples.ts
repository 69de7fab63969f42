import type { Block, Program, Scenario } from "../../src/programs/language/Program.ts"

export const programOf = (style: Program["style"], body: Block, more: Partial<Program> = {}): Program => ({
  number: 0,
  style,
  atMillis: 0,
  scripts: [{ body, continues: 0 }],
  actions: [],
  ...more
})

export const scenarioOf = (program: Program): Scenario => ({ seed: 1, faults: [], programs: [program] })

/** It charges, gets an event, sleeps, books with a compensation, and fails. */
export const order = (style: Program["style"]): Scenario =>
  scenarioOf(programOf(style, [
    { kind: "step", id: 1, millis: 10, undo: "works" },
    { kind: "wait", id: 2, event: "Paid", timeoutMillis: 3_600_000 },
    { kind: "sleep", id: 3, millis: 2000 },
    { kind: "compensated", id: 4, work: { kind: "call", id: 5 }, compensation: [{ kind: "step", id: 6, millis: 0 }] },
    { kind: "fail", id: 7 }
  ], { actions: [{ kind: "emit", run: 0, event: "Paid", atMillis: 2000 }] }))

/** It takes two of three messages, and streams an answer in two attempts. A second run waits for its turn. */
export const chat = (style: Program["style"]): Scenario =>
  scenarioOf(programOf(style, [], {
    limit: "one",
    scripts: [
      {
        continues: 0,
        body: [
          { kind: "label", id: 1 },
          { kind: "wait", id: 2, event: "Note" },
          { kind: "wait", id: 3, event: "Note" },
          { kind: "step", id: 4, millis: 2500, trouble: "throws once", appends: true, labels: true },
          { kind: "append", id: 5 }
        ]
      },
      { continues: 0, body: [{ kind: "step", id: 6, millis: 0 }] }
    ],
    actions: [
      ...[1000, 2000, 3000].map((atMillis) => ({ kind: "emit", run: 0, event: "Note", atMillis } as const)),
      { kind: "start", run: 1, atMillis: 3500 }
    ]
  }))
