/** The queue in front of `Signatures`. Senders take turns, each has a budget, and results are cached. */
import { Clock, Effect, Latch } from "effect"
import type { Scope } from "effect"
import { bufferOf, type Hash } from "../Bytes.ts"
import { GossipError } from "../GossipError.ts"
import * as Limits from "../Limits.ts"
import * as Pace from "../Pace.ts"
import { Budgets } from "./Budgets.ts"
import * as Entity from "./Entity.ts"
import { Signatures } from "./Signatures.ts"

export interface Claim extends Entity.Claim {
  /** The hash of the signed body. Within one tree, the hash identifies the message and its signer. */
  readonly bodyHash: Hash
}

export const withHash = (bodyHash: Hash, { message, signature, signer }: Entity.Claim): Claim => ({
  bodyHash,
  message,
  signature,
  signer
})

/** Whether a signature is right. Undefined if it needs the slow check, and the budget for that is used up. */
export type Verdict = boolean | undefined

/** One verdict for each claim. Fails as `Busy` if the sender has sent too many signatures, or too many wrong ones. */
export type Verifier = (
  sender: string,
  claims: ReadonlyArray<Claim>
) => Effect.Effect<ReadonlyArray<Verdict>, GossipError>

interface Request {
  readonly sender: string
  readonly count: number
  readonly results: Array<Verdict>
  readonly resume: (result: Effect.Effect<ReadonlyArray<Verdict>, GossipError>) => void
}

interface Task {
  readonly claim: Claim
  readonly request: Request
}

const busy = (why: string) => Effect.fail(new GossipError({ reason: "Busy", message: `${why}: try again later` }))

/** The latest signature of a body. It is cached before it has its result, so that it is verified once. */
interface Known {
  readonly signature: string
  isRight: Verdict
}

export const make: Effect.Effect<Verifier, never, Signatures | Scope.Scope> = Effect.gen(function*() {
  const signatures = yield* Signatures
  const budgets = new Budgets(yield* Clock.Clock)
  const hasWork = yield* Latch.make()
  // These two are replaced, not emptied: V8 would keep their former entries until a full garbage collection.
  let queues = new Map<string, Array<Task>>()
  let cache = new Map<Hash, Known>()
  const tooMany = busy("too many signatures wait to be verified")
  const tooManyWrong = busy("this sender has sent too many wrong signatures")
  const closed = Effect.fail(new GossipError({ reason: "Unavailable", message: "the gossip member has stopped" }))
  let isClosed = false
  let waitingCount = 0

  const takeTurn = (): Array<Task> => {
    const size = signatures.isSlow?.() === true ? Limits.slowTurnSignaturesMax : Limits.turnSignaturesMax
    const share = Math.ceil(size / queues.size)
    const tasks = [...queues.entries().take(size)].flatMap(([sender, queue]) => {
      queues.delete(sender)
      if (queue.length > share) queues.set(sender, queue)
      return queue.splice(0, share)
    })
    queues = new Map(queues)
    waitingCount -= tasks.length
    if (waitingCount === 0) hasWork.closeUnsafe()
    return tasks
  }

  const verifyAll = Effect.fnUntraced(function*(tasks: ReadonlyArray<Task>) {
    if (cache.size > Limits.cachedSignaturesMax) cache = new Map()
    const unknown: Array<Claim> = []
    const added: Array<Known> = []
    const answers = tasks.map(({ claim }) => {
      const signature = bufferOf(claim.signature).toString("latin1")
      const known = cache.get(claim.bodyHash)
      if (known?.signature === signature) return known
      const answer: Known = { signature, isRight: undefined }
      cache.set(claim.bodyHash, answer)
      unknown.push(claim)
      added.push(answer)
      return answer
    })
    const results = unknown.length === 0 ? [] : yield* signatures.verifyFast?.(unknown) ?? signatures.verify(unknown)
    added.forEach((answer, at) => answer.isRight = results[at])
    yield* Pace.forEach(tasks.keys().filter((at) => answers[at]!.isRight === undefined), (at) => {
      const { claim, request } = tasks[at]!
      if (budgets.takeSlowCheck(request.sender)) answers[at]!.isRight = Entity.verify(claim)
    })
    tasks.forEach(({ request }, at) => {
      const { isRight } = answers[at]!
      if (isRight === false) budgets.chargeWrong(request.sender)
      if (isRight === undefined) budgets.chargeUndecided(request.sender)
      if (request.results.push(isRight) === request.count) request.resume(Effect.succeed(request.results))
    })
  })

  let tasks: ReadonlyArray<Task> = []
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      for (const { request } of [tasks, ...queues.values()].flat()) request.resume(closed)
    })
  )
  yield* Effect.forkScoped(Effect.forever(Effect.flatMap(Effect.andThen(hasWork.await, Effect.yieldNow), () => {
    tasks = takeTurn()
    return Effect.catchDefect(
      verifyAll(tasks),
      (defect) =>
        Effect.map(Effect.logError("gossip: signatures could not be verified", defect), () => {
          cache = new Map()
          for (const { request } of tasks) request.resume(busy("the thread for signatures has failed"))
        })
    )
  })))

  return (sender, claims) =>
    Effect.callback<ReadonlyArray<Verdict>, GossipError>((resume) => {
      const count = claims.length
      const queue = queues.get(sender) ?? []
      if (isClosed) return resume(closed)
      if (count === 0) return resume(Effect.succeed([]))
      if (budgets.isBlocked(sender)) return resume(tooManyWrong)
      if (queue.length + count > Limits.senderSignaturesMax || waitingCount + count > Limits.signaturesMax) {
        return resume(tooMany)
      }
      const request: Request = { sender, count, results: [], resume }
      for (const claim of claims) queue.push({ claim, request })
      queues.set(sender, queue)
      waitingCount += count
      hasWork.openUnsafe()
    })
})
