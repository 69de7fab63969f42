/** What must be true for every program. Each rule comes from a sentence of `docs/guides/workflows`. */

export const rules = {
  exact: "the effects are those of a run without crashes, or the run has stopped and they are a part of those",
  rest: "the cluster comes to rest",
  ownKey: "an idempotency key belongs to one piece of work",
  sameKey: "a piece of work keeps its idempotency key",
  once: "work that has ended is not repeated",
  handover: "a join or a stop lets a step finish",
  retryAfter: "an attempt waits as long as the error before it has asked",
  bounded: "nothing repeats without a bound",
  result: "an operation returns its own result",
  replay: "a replay gets the same results",
  loser: "the loser of a race starts no work after that race",
  payload: "a run keeps its payload",
  begun: "an operation that the body has begun takes place, or is reported",
  message: "a call or a send takes effect once",
  sleep: "a sleep lasts as long as it says",
  cause: "an error keeps its causes",
  eventOnce: "an event is taken once",
  eventLost: "an accepted event reaches a wait, or is reported",
  eventOrder: "repeated events are taken in their order",
  eventKept: "a repeated event reaches code that waits for it, or stays unread",
  match: "a wait with match takes only its own events",
  reader: "a reader misses and repeats nothing, and ends with its run",
  appended: "a body or a handler appends once, and in order",
  attempts: "a reader can tell attempts apart, and gets all of the one that succeeds",
  stopped: "a stopped step is aborted, and has no further attempt",
  labelBack: "a label never goes back",
  labelLast: "a run has the label that it has set last",
  labelList: "a list by labels has the runs with those labels",
  limit: "no more runs have begun than their limit allows",
  place: "a run waits only for a place that another one holds",
  start: "an accepted start has a run",
  stuck: "a run waits only for what has not come",
  pause: "a run pauses only after its last attempt, or at a mistake",
  slip: "a workflow that pauses at a bug does not fail by one",
  ending: "a run ends as its body has ended",
  answer: "an execute gets the result of its run",

  interrupt: "an interrupt ends a run in bounded time",
  cleanup: "a catch takes its step after an interrupt only if that is chosen, and before any undo",
  reach: "an interrupt reaches the children of a run",
  foreign: "an interrupt reaches no other run",
  spared: "a run that stops spares a child that another run awaits",
  undone: "a run undoes the work that it does not keep",
  kept: "a run undoes no work that it keeps",
  order: "a run undoes the last step first",
  undoFailure: "an undo that throws a Failure is not repeated",
  blocked: "only a change that the manual names blocks a run",
  blockedLate: "a run is blocked before any work",
  rollback: "a rollback frees a blocked run",
  since: "since tells old runs from new ones",
  sleptAgain: "a deploy repeats no sleep",
  warning: "a body within the contract gets no warning",

  oneRun: "a key has one run at a time",
  startOnce: "a start begins at most one run",
  rerun: "rerun begins anew if the run has finished, and else does nothing",
  replace: "replace undoes the run, and the newest replacement runs",
  newRun: "after a replacement has returned, execute refers to the new run",
  carried: "one run takes the event of a start, in the order of sending",
  sides: "an event reaches the run on its side of a start",
  settled: "each request to a key is answered, and its last run ends",
  leftover: "a removed run and its starts leave no key in the store"
} as const

export type Rule = keyof typeof rules

export interface Breach {
  readonly rule: Rule
  readonly text: string
}

export type Breaches = Iterable<Breach>

export const breach = (rule: Rule, text: string): Breach => ({ rule, text })
