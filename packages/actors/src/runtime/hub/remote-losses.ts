// Notifies the local threads that a thread of another node has ended, and which thread replaces it.
//
// Invariant: each local thread gets each notice once, even if it starts later. Otherwise it would wait for ever for an
// answer from the ended thread.
import type { CallName } from '../../core/thread/call-table.ts'
import type { HubSender } from './sender.ts'

interface Notice {
  readonly operation: CallName
  readonly args: readonly unknown[]
  /** The number of local thread ids when the notice was sent. Threads with a higher id have missed it. */
  readonly threadIdCount: number
}

export class RemoteLosses {
  readonly #sender: Pick<HubSender, 'tell' | 'tellAll'>
  readonly #lanes: { readonly lives: number }
  /** By node id. */
  readonly #notices = new Map<string, Notice[]>()
  readonly #caughtUp = new Set<number>()

  constructor(sender: Pick<HubSender, 'tell' | 'tellAll'>, lanes: { readonly lives: number }) {
    this.#sender = sender
    this.#lanes = lanes
  }

  /** `replacement` is undefined until it is known, and negative if there is none. */
  ended(node: string, thread: number, inOrder: boolean, replacement: number | undefined): void {
    this.#tellAll(node, 'farLost', [thread, inOrder])
    if (replacement !== undefined) this.#tellAll(node, 'farHeir', [thread, replacement])
  }
  #tellAll(node: string, operation: CallName, args: readonly unknown[]): void {
    this.#sender.tellAll(operation, args)
    const notices = this.#notices.get(node) ?? []
    this.#notices.set(node, notices)
    notices.push({ operation, args, threadIdCount: this.#lanes.lives })
  }

  /** Sends a new local thread the notices that it has missed. */
  catchUp(thread: number): void {
    if (this.#caughtUp.has(thread)) return
    this.#caughtUp.add(thread)
    for (const { operation, args, threadIdCount } of [...this.#notices.values()].flat())
      if (thread >= threadIdCount) this.#sender.tell(thread, operation, args)
  }
  /** Drops the notices about a node that has ended. A thread that sends to it is told so. */
  forget(node: string): void {
    this.#notices.delete(node)
  }
}
