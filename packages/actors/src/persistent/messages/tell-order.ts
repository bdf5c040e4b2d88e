// Keeps the stored tells of each sender in order while one of them fails. The failing tell and those behind it form
// the sender's queue, or line.
//
// Invariants:
// - Only the first tell of a line may start. The others are held: hidden in the store as a failing one is, but without
//   a try. So they cost no sweeps, and fill no page that other senders need.
// - The commit that deletes the first tell of a line makes the next ones ready.
// - Pages do not show hidden tells, so a key with lines has a receipt that says so. A claim brings it along, and only then
//   are the lines read. Other releases ignore it.
// - SQL, a forced discard or an older node may delete a first tell unnoticed. So a tell is held only behind one that the
//   store still has, and for a limited time.
import {
  type Claimed,
  type FailMessage,
  MAX_INBOX_MESSAGES,
  type MessageId,
  NEVER,
  type Receipt,
  type StoredMessage,
} from '../../store/contract.ts'
import type { Activation } from '../activation.ts'
import type { Changes } from '../changes.ts'
import { senderOf } from './message-body.ts'

/** The stored record that marks a key whose tells may be failing. Its name sorts first, so it loads with the key. */
export const KEY_HAS_FAILING_TELLS_MARKER: Receipt = { name: '!failing', value: '{}', expires: NEVER }
/** A stored tell that waits behind a failing one is checked again after this time. */
const BLOCKED_TELL_RECHECK_MS = 600_000
const MESSAGES_PER_PAGE = 1_000
const BEHIND_FAILED_TELL_REASON = 'it waits behind an earlier tell of its sender that has failed'

/** The names of one sender's stored tells, oldest first, each with whether it waits behind a failing one. */
type SenderQueue = Map<string, boolean>
const firstTellOf = (line: SenderQueue | undefined): string | undefined => line?.keys().next().value

export class StoredTellOrder {
  /** True while the senders' queues are being read from the store. A change to them would outdate the read. */
  isLoading = false
  readonly #activation: Activation
  /** The stored tells that wait in order, by sender. */
  readonly #senderQueues = new Map<string, SenderQueue>()
  /** The sender of each tell that is in a sender's queue. */
  readonly #senderByTell = new Map<string, string>()
  /** True if the senders' queues in the store may differ from those in memory. */
  #isStale = true

  constructor(activation: Activation) {
    this.#activation = activation
  }
  /** Creates the tracker that keeps a starting actor's stored tells in order. Undefined if none can be failing. */
  static of(activation: Activation, { receipts }: Claimed): StoredTellOrder | undefined {
    const mayFail =
      receipts.some(({ name }) => name === KEY_HAS_FAILING_TELLS_MARKER.name) ||
      activation.probation?.hasSetAside === true
    return mayFail ? new StoredTellOrder(activation) : undefined
  }
  /** Creates an empty tell order, for a key in which a stored tell is about to fail for the first time. */
  static empty(activation: Activation): StoredTellOrder {
    const order = new StoredTellOrder(activation)
    order.#isStale = false
    return order
  }

  /**
   * Reloads the per-sender queues of stored tells if `page`, just read from the inbox, needs it. Returns undefined if
   * it does not. No tell may start during the reload.
   */
  prepare(page: readonly StoredMessage[]): Promise<void> | undefined {
    const firsts = new Set(page.flatMap(message => firstTellOf(this.#senderQueues.get(senderOf(message) ?? '')) ?? []))
    for (const { name } of page) firsts.delete(name)
    if (!this.#isStale && firsts.size === 0) return undefined
    this.isLoading = true
    return this.#reloadSenderQueues([...firsts]).finally(() => (this.isLoading = false))
  }
  async #reloadSenderQueues(firsts: readonly string[]): Promise<void> {
    if (!this.#isStale && (await this.#areTellsStored(firsts))) return
    const { group, key, thread, data } = this.#activation
    await data.stored()
    this.#senderQueues.clear()
    this.#senderByTell.clear()
    for (let after: MessageId | undefined, hasMore = true; hasMore;) {
      const query = { group, key, after, limit: MESSAGES_PER_PAGE }
      const { items, more } = await thread.store.retrying(
        () => thread.store.messages(query),
        () => !data.isEnded,
      )
      for (const message of items) if (message.ready > 0) this.#addToSenderQueue(message, message.tries === 0)
      hasMore = more && items.length > 0
      if (hasMore) after = { group, key, name: items.at(-1)!.name }
    }
    this.#isStale = false
    if (!data.isEnded)
      this.#activation.inbox.recordBookkeeping(changes =>
        this.#scheduleUnblockedTells(this.#senderQueues.values(), changes),
      )
  }
  #areTellsStored(names: readonly string[]): Promise<boolean> {
    const { group, key, thread } = this.#activation
    return new Promise(resolve =>
      thread.store.submit(
        this.#activation,
        () => ({ kind: 'inbox', group, key, names }) as const,
        answer => resolve(answer.kind !== 'failed' && answer.messages.length === names.length),
      ),
    )
  }

  /** If a stored tell is behind a failing one of the same sender, holds it back and returns true. */
  postponeIfBehindFailedTell(message: StoredMessage): boolean {
    const { name } = message
    const first = firstTellOf(this.#senderQueues.get(senderOf(message) ?? ''))
    if (first === undefined || name <= first) return false
    this.#addToSenderQueue(message, true)
    const { inbox, data } = this.#activation
    inbox.recordBookkeeping(changes =>
      changes.changeMessage(changeToPostponeMessage(name, data.now() + BLOCKED_TELL_RECHECK_MS)),
    )
    return true
  }
  /** Puts a tell that has failed at the head of its sender's queue. */
  failed(message: StoredMessage, changes: Changes): void {
    this.#addToSenderQueue(message, false)
    changes.addReceipt(KEY_HAS_FAILING_TELLS_MARKER)
  }
  #addToSenderQueue(message: StoredMessage, isHeld: boolean): void {
    const sender = senderOf(message)
    if (sender === undefined) return
    this.#senderQueues.set(
      sender,
      (this.#senderQueues.get(sender) ?? new Map<string, boolean>()).set(message.name, isHeld),
    )
    this.#senderByTell.set(message.name, sender)
  }

  /** Removes the tells that a transaction deletes from their senders' queues, and adds the resulting changes to it. */
  advance(changes: Changes): void {
    const shortened = new Set<SenderQueue>()
    for (const [name, list] of changes.messages ?? []) {
      const sender = this.#senderByTell.get(name)
      if (sender === undefined || list.at(-1)!.kind !== 'delete') continue
      const line = this.#senderQueues.get(sender)!
      this.#senderByTell.delete(name)
      line.delete(name)
      shortened.add(line)
      if (line.size === 0) this.#senderQueues.delete(sender)
    }
    if (shortened.size > 0) this.#scheduleUnblockedTells(shortened, changes)
  }
  /** Once a sender's failing tell is gone, schedules the next batch of the tells that were held back behind it. */
  #scheduleUnblockedTells(lines: Iterable<SenderQueue>, changes: Changes): void {
    const now = this.#activation.data.now()
    for (const line of lines) {
      if (line.values().next().value !== true) continue
      for (const name of line.keys().take(MAX_INBOX_MESSAGES)) {
        line.set(name, false)
        changes.changeMessage(changeToPostponeMessage(name, now))
      }
    }
    if (this.#senderQueues.size === 0) changes.addReceipt({ ...KEY_HAS_FAILING_TELLS_MARKER, expires: 0 })
  }
}

const changeToPostponeMessage = (name: string, retryAt: number): FailMessage => ({
  kind: 'fail',
  name,
  tries: 0,
  error: BEHIND_FAILED_TELL_REASON,
  retryAt,
})
