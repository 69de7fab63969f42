/** A remote call to a member. The call and its reply take time, and either may be lost. */
import type { RaftNode } from "@dkv/raft"
import type { Context, Effect, Exit } from "effect"
import type { Prng } from "@dkv/world/Prng"
import type { SimMember } from "./SimMember.ts"
import type { World } from "@dkv/world/World"

/** The timeout of a call. */
const patienceMillis = 7000

/** Mean delay of a call, and of its reply. */
const hopMeanMillis = 1

/** Runs `use` at the member. `answered` gets `undefined` if there is no reply. */
export const ask = <Services, A, E>(
  world: World,
  prng: Prng,
  member: Partial<Pick<SimMember<Services>, "machine" | "services">>,
  use: (services: Context.Context<RaftNode.RaftNode | Services>) => Effect.Effect<A, E>,
  answered: (exit: Exit.Exit<A, E> | undefined) => void
): void => {
  let isOver = false
  const finish = (exit: Exit.Exit<A, E> | undefined) => {
    if (isOver) return
    isOver = true
    giveUp()
    answered(exit)
  }
  const giveUp = world.after(patienceMillis, () => finish(undefined))
  world.after(prng.exponential(hopMeanMillis), () => {
    const { machine, services } = member
    if (machine === undefined || services === undefined) return finish(undefined)
    world.schedule(() => {
      machine.fork(use(services)).addObserver((exit) => {
        world.after(prng.exponential(hopMeanMillis), () => finish(exit))
      })
    }, machine)
  })
}
