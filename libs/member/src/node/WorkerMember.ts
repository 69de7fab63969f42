/** The member that `WorkerMain` runs. */
import { RestSection } from "@dkv/server/internal"
import { LockHolder } from "@dkv/storage/internal"
import { Effect, Layer, Scheduler } from "effect"
import { Socket } from "node:net"
import { finished } from "node:stream/promises"
import type { MessagePort } from "node:worker_threads"
import * as DkvNode from "./DkvNode.ts"
import * as TurnScheduler from "./TurnScheduler.ts"
import * as Channels from "./worker/Channels.ts"
import * as MemberSide from "./worker/MemberSide.ts"
import type { Start } from "./worker/Messages.ts"

export const runThread = (port: MessagePort): Promise<void> => run(Channels.ofPort(port))

/** The member lives and dies with its program, as a thread would. Returns once the program has read all its messages. */
export const runProcess = (): Promise<void> => {
  // An exit would wait for the thread pool, and so keep the directory locked.
  const die = (): void => void process.kill(process.pid, "SIGKILL")
  const pipe = new Socket({ fd: Channels.pipeDescriptor }).on("end", die).on("error", die)
  // After an earlier exit, a write of the program would fail, and so close the pipe with the reason of a failure unread.
  return run(Channels.ofPipe(pipe)).then(() => finished(pipe.off("end", die).end()))
}

const run = (channel: MemberSide.Channel): Promise<void> =>
  Effect.runPromise(Effect.provideService(MemberSide.run(channel, memberOf), Scheduler.Scheduler, TurnScheduler.make()))

const memberOf = ({ options, programPid, sections }: Start) =>
  Layer.unwrap(Effect.map(
    Effect.promise(() => Promise.all(sections.map(sourceAt))),
    (sources) =>
      Layer.provide(DkvNode.layer(options as DkvNode.Options), [
        RestSection.layer(...sources),
        Layer.succeed(LockHolder, programPid)
      ])
  ))

const sourceAt = (url: string): Promise<RestSection.Source> => import(url).then(({ source }) => source)
