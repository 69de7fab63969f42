/** What the mailbox of a run needs beside its rounds. One fiber at a time does each kind of work. */
import { Effect, Semaphore } from "effect"
import type { Mailbox } from "@dkv/shards/delivery/inbox/Mailboxes"
import type { Address } from "@dkv/shards/storage/Layout"
import * as RunMessages from "./RunMessages.ts"
import type { RunServices } from "./RunServices.ts"

export class MailboxWork {
  private readonly shared: RunServices
  private readonly address: Address
  private readonly mailbox: Mailbox
  private starting: Semaphore.Semaphore | undefined
  private loading: Semaphore.Semaphore | undefined

  constructor(shared: RunServices, address: Address, mailbox: Mailbox) {
    this.shared = shared
    this.address = address
    this.mailbox = mailbox
  }

  get hasStarts(): boolean {
    return RunMessages.aboutStarts(this.mailbox).length > 0
  }

  get hasUnloaded(): boolean {
    return RunMessages.unloaded(this.mailbox).length > 0
  }

  /** Acts on the requests for a start. */
  advanceStarts(isClosing: () => boolean): Effect.Effect<void> {
    this.starting ??= Semaphore.makeUnsafe(1)
    return this.starting.withPermit(
      Effect.whileLoop({
        while: () => this.hasStarts && !isClosing(),
        body: () => RunMessages.advanceStarts(this.shared, this.address, this.mailbox),
        step: () => {}
      })
    )
  }

  /** Reads the large events. */
  loadEvents(): Effect.Effect<void> {
    this.loading ??= Semaphore.makeUnsafe(1)
    return this.loading.withPermit(RunMessages.loadEvents(this.shared, this.address, this.mailbox))
  }
}
