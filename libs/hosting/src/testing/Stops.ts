/** Rejects the `execute` of a test as soon as its run pauses or is blocked. Otherwise the test would wait for an operator. */
import { ActorsError } from "@dkv/runtime"
import { type App, Limits, MistakeWarnings } from "@dkv/runtime/internal"
import { Context } from "effect"

type Execute = App.App["execute"]

export type IsStopped = (workflow: Parameters<Execute>[0], key: string) => Promise<boolean>

/** Those of one test. Mutable. */
export class Stops {
  private readonly waiting = new Set<(run: MistakeWarnings.Stopped) => void>()

  readonly context: Context.Context<never> = Context.make(MistakeWarnings.StopListener, (run) => {
    for (const notify of this.waiting) notify(run)
  })

  /**
   * Returns a promise for each `await` of the result. A test may repair the run, and await the same result again.
   *
   * @param isStopped whether the run has stayed so
   */
  watch(given: Parameters<Execute>, result: Promise<unknown>, isStopped: IsStopped): () => Promise<never> {
    const awaiting: Array<(error: ActorsError) => void> = []
    let last: MistakeWarnings.Stopped | undefined
    const rejectAll = ({ message }: MistakeWarnings.Stopped): void =>
      awaiting.splice(0).forEach((reject) => reject(new ActorsError({ message })))
    const notify = (run: MistakeWarnings.Stopped): void => {
      if (isRun(given, run.workflow, run.key)) rejectAll(last = run)
    }
    const end = (): boolean => this.waiting.delete(notify)
    this.waiting.add(notify)
    result.then(end, end)
    return () => {
      const { promise, reject } = Promise.withResolvers<never>()
      awaiting.push(reject)
      if (last !== undefined) isStopped(given[0], last.key!).then((is) => is && rejectAll(last!), reject)
      return promise
    }
  }
}

const isRun = ([given, payload]: Parameters<Execute>, name: string, key: string | undefined): boolean => {
  const workflow = "effect" in given ? given.effect : given
  return workflow._tag === name && workflow.idempotencyKey(payload).slice(0, Limits.namePartLengthMax) === key
}
