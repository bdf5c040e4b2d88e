// Holds the outgoing messages of an actor with `checkpoint: 'turn'` until the turn's checkpoint is written.
//
// Invariants:
// - Entries leave in order, and before anything that the actor sends later. The outbox is empty when no turn is open.
// - An operation that the turn may await flushes the outbox early: an ask, or a wait for a channel, goroutine or room.
// - So do a stop, a remote spawn (whose serial must not be delayed), and a full outbox.
// - Values are copied when the handler sends them, as usual.
import { ASKED } from '../frames/message.ts'
import type { Address } from '../actors/address.ts'
import { fenceTo, localReceiver } from '../actors/gate.ts'
import type { Cell } from './cell.ts'
import type { HeldFrame } from '../frames/frame.ts'
import type { Asker, From } from '../actors/ask.ts'
import type { LiveActor, ActorOutbox } from '../actors/live-actor.ts'

/** The outbox is flushed early at this many messages or bytes. */
const MAX_ENTRIES = 65_536
const MAX_BYTES = 16 * 1024 * 1024

export class Outbox implements ActorOutbox {
  readonly #owner: Cell
  #waiting: (() => void)[] = []
  #bytes = 0

  constructor(owner: Cell) {
    this.#owner = owner
  }

  get owner(): Address {
    return this.#owner.address
  }
  /** True while a handler of the actor is in progress, so its outgoing messages must wait here for the checkpoint. */
  get open(): boolean {
    const { turn, extra } = this.#owner
    return turn !== undefined || (extra!.concurrentTurns !== undefined && extra!.concurrentTurns.size > 0)
  }

  add(bytes: number, send: () => void): void {
    this.#waiting.push(send)
    this.#bytes += bytes
    if (this.#waiting.length >= MAX_ENTRIES || this.#bytes >= MAX_BYTES) this.release()
  }
  /** Queues a message for a local actor. The argument must already be the receiver's copy. */
  send(to: Address, cell: LiveActor, head: number, from: From, argument: unknown, bytes: number): void {
    const owner = this.#owner
    const { core } = owner
    const sent = core.deferred(() => {
      if (localReceiver(owner, to) === cell && fenceTo(owner, to) === undefined)
        return core.deliver(cell, head, from, argument, bytes)
      if ((head & ASKED) !== 0 && (from as Asker).settled)
        return core.undeliverable(to, head, from, 'expired', argument)
      try {
        this.#send(to, core.outbound.mail(to, head, from, argument, true))
      } catch {
        core.undeliverable(to, head, from, 'unreadable') // A user's codec failed while encoding the message.
      }
    })
    this.add(bytes, sent)
  }
  /** Queues an encoded message for an actor on another thread. */
  hold(to: Address, held: HeldFrame): void {
    this.add(held.length, () => this.#send(to, held))
  }

  #send(address: Address, held: HeldFrame): void {
    const { core } = this.#owner
    const to = core.routes.of(address)
    const fence = fenceTo(this.#owner, to)
    if (fence !== undefined) return fence.hold(to, held)
    const reason = core.unreachable(to) ?? (core.routes.dispatch(to, held, false) ? undefined : 'full')
    if (reason !== undefined) core.inbound.undeliverable(held, reason)
  }

  /** Sends all queued messages, in order. */
  release(): void {
    while (this.#waiting.length > 0) {
      const waiting = this.#waiting
      this.#waiting = []
      this.#bytes = 0
      for (const send of waiting) send()
    }
  }
}
