// Keeps a thread's stored keys within its heap, and their calls within what the store can do. `AwakeKeys` and `Backlog`
// decide; this applies their decisions to keys and messages.
//
// Invariants:
// - Only asks are refused, and before they reach their key. The sender of a tell could not try again.
// - A key leaves through its router, like an idle one, so that no message is lost.
import { Address } from '../core/actors/address.ts'
import type { Asker } from '../core/actors/ask.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { FLUSH, handlerIn, ONCE, PASSIVATE_IF_IDLE } from '../core/behaviors/built-in.ts'
import type { ActorId } from '../core/errors.ts'
import { hasWork } from '../core/supervision/idle.ts'
import type { TakenMessage } from '../core/turns/mailbox.ts'
import type { Turn } from '../core/turns/turn.ts'
import type { AwakeKeys } from '../hosting/overload/awake-keys.ts'
import { KeyMemory } from '../hosting/overload/key-memory.ts'
import { type KeyGuard, keyGuards, REPORTED_MS } from '../hosting/overload/key-load.ts'
import type { StoreClient } from '../store/client.ts'
import type { Activation } from './activation.ts'
import { Backlog } from './backlog.ts'
import { NotStored } from './errors.ts'
import type { StoringThread } from './thread.ts'

export class OverloadGuard implements KeyGuard {
  readonly awake: AwakeKeys
  /** The number of claims that are queued or in flight. */
  claims = 0
  readonly #core: StoringThread
  readonly #backlog: Backlog
  /** By group: the options of its handlers. */
  readonly #options = new Map<string, Activation['behavior']['options']>()
  #refusals = 0
  #refusedAt = -Infinity

  constructor(core: StoringThread, { queue }: StoreClient) {
    this.#core = core
    this.#backlog = queue.observer = new Backlog(
      () => core.platform.now(),
      () => queue.size,
    )
    keyGuards.set(core, this)
    this.awake = KeyMemory.of(core).awake
  }

  get figures(): KeyGuard['figures'] {
    const isRecent = this.#core.platform.now() - this.#refusedAt < REPORTED_MS
    return { refusals: this.#refusals, shortage: isRecent ? 'store' : undefined }
  }

  add(activation: Activation): void {
    this.#options.set(activation.group, activation.behavior.options)
    this.awake.add(activation)
  }

  sheds(turn: Turn, group: string, key: string, method: string, actor: ActorRef | undefined): boolean {
    if (!this.#backlog.isCongested) return false
    const { asker } = turn
    if (asker === undefined || !this.#isTooMany(asker, group, method, actor)) return false
    this.#refusals++
    this.#refusedAt = this.#core.platform.now()
    turn.forwarded()
    const id = (key === '' ? group : `${group}/${key}`) as ActorId
    asker.fail(this.#core.failures.toTroupeError(new NotStored(id, 'the store is overloaded; try again later')))
    return true
  }
  #isTooMany({ until, chain }: Asker, group: string, method: string, actor: ActorRef | undefined): boolean {
    const { directory, platform } = this.#core
    const activation = actor && (directory.at(actor.address)?.extra?.transactions as Activation | undefined)
    const claims = (activation?.ownership.epoch ?? 0) === 0
    const name = handlerIn(method)
    const commits = this.#options.get(group)?.[name]?.readonly !== true
    // Troupe's own calls, as between a queue and its jobs, continue work that has begun.
    const isBuiltIn = name.startsWith('~') && name !== ONCE
    if (isBuiltIn || (!claims && !commits)) return false
    // The commit after a claim queues behind the commits of all earlier claims.
    const upcoming = claims && commits ? this.claims : 0
    return this.#backlog.refuses(until - platform.now(), upcoming, chain === undefined ? 'new' : 'begun')
  }

  /** Asks the key's router to passivate it. Returns false if the key must stay. */
  evict({ cell, thread, group, key }: Activation): boolean {
    if (!this.#isEvictable(group) || hasWork(cell)) return false
    const asked = thread.refs.group(group).at(key).askUnknown(FLUSH, [PASSIVATE_IF_IDLE])
    asked.catch(() => {}) // The key then stays, and is asked again later.
    return true
  }
  #isEvictable(group: string): boolean {
    return !this.#core.phase.isStopping && KeyMemory.of(this.#core).queueOf(group).isEvictable
  }

  /** Under overload: if a new key has only asks whose callers have left, drops them and returns true. */
  dropsExpired({ cell, group, inbox, thread }: Activation): boolean {
    if (!this.#backlog.isShedding || !this.#isEvictable(group) || thread.sharing.mode !== 'alone') return false
    const { mailbox, extra, core, address } = cell
    const isWoken = inbox.overtakes < Infinity
    if (!mailbox?.count || isWoken || extra!.interleavedQueue?.count) return false
    const now = core.platform.now()
    if (mailbox.some((_, from) => from === undefined || from instanceof Address || from.until > now)) return false
    const message: TakenMessage = { head: 0, from: undefined, argument: undefined }
    for (let left = mailbox.count; left > 0; left--) {
      mailbox.take(message)
      core.undeliverable(address, message.head, message.from, 'expired', message.argument)
    }
    return true
  }
}
