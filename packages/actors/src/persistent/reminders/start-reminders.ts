// Compares the reminders that `started` sets with the stored ones. That hook runs before the reminder that has woken its
// key, so it must not simply replace it.
//
// Invariants:
// - The hook's commit waits for the comparison, so its reminders are stored together with its other changes.
// - The hook's turn does not wait, as an outage of the store may outlast its limit.
import { messageOf } from '../../core/errors.ts'
import { MAX_INBOX_MESSAGES, type MessageChange, type StoredMessage } from '../../store/contract.ts'
import type { Activation } from '../activation.ts'
import { Changes } from '../changes.ts'
import { type Overdue, rearmed, splitBody, unlessOver, withOverdue } from './stored-reminder.ts'

export class StartReminders {
  readonly #activation: Activation
  /** The hook's changes of each reminder, until they are compared. */
  #held: Changes['messages'] = undefined
  /** The recurring reminders that had overdue times of an earlier rule at the start, by name. */
  #overdue: Map<string, { readonly rule: string; readonly overdue: Overdue }> | undefined = undefined
  /** The reminders that `started` has set with a relative time, which each activation would postpone. */
  #remindersSetWithRelativeTime: Set<MessageChange> | undefined = undefined
  #onCompared: (() => void) | undefined = undefined
  /** The messages that the claim has read, until the hook has ended. */
  #claimed: readonly StoredMessage[] | undefined

  constructor(activation: Activation, claimed: readonly StoredMessage[]) {
    this.#activation = activation
    this.#claimed = claimed
  }

  /**
   * Adapts a reminder that `remind` is about to store: if a handler sets the same schedule again, its overdue times are
   * kept. `isRelative` is true if the reminder's time counts from now.
   */
  adapt(change: MessageChange, isRelative: boolean): MessageChange {
    if (this.#activation.isStarting && isRelative) (this.#remindersSetWithRelativeTime ??= new Set()).add(change)
    if (this.#activation.isStarting) return change
    const entry = this.#overdue?.get(change.name)
    if (entry === undefined || change.kind !== 'remind' || change.rule !== entry.rule) return unlessOver(change)
    return unlessOver({ ...change, body: withOverdue(change.body, entry.overdue) })
  }

  /**
   * Records the hook's changes without its reminders, and pauses the key's commits until those have followed. Returns
   * false, and does nothing, for any other changes.
   */
  intercept(changes: Changes): boolean {
    const { messages } = changes
    if (messages === undefined || this.#claimed === undefined) return false
    const stored = new Map(this.#claimed.map(message => [message.name, message]))
    const unknown = [...messages.keys()].filter(name => !stored.has(name))
    changes.messages = this.#claimed = undefined
    this.#held = messages
    this.#activation.commits.pause()
    this.#activation.record(changes)
    this.#read(unknown, stored)
    return true
  }
  /** Calls `then` once the reminders of the hook, which has ended, are among the key's pending changes. */
  whenCompared(then: () => void): void {
    this.#claimed = undefined
    if (this.#held === undefined) then()
    else this.#onCompared = then
  }

  #read(unknown: string[], stored: Map<string, StoredMessage>): void {
    if (unknown.length === 0) return this.#release(stored)
    const activation = this.#activation
    const { group, key } = activation
    const names = unknown.splice(-MAX_INBOX_MESSAGES)
    activation.thread.store.submit(
      activation,
      () => ({ kind: 'inbox', group, key, names }) as const,
      answer => {
        if (answer.kind === 'failed') return activation.lose(answer.reason)
        for (const message of answer.messages) stored.set(message.name, message)
        this.#read(unknown, stored)
      },
    )
  }
  #release(stored: ReadonlyMap<string, StoredMessage>): void {
    const activation = this.#activation
    const { commits } = activation
    const changes = new Changes()
    for (const [name, list] of this.#held!) {
      // `stopping` may have run meanwhile, and is the later one.
      if (commits.pending?.forgets === true || commits.pending?.messages?.has(name) === true) continue
      const change = this.#compare(stored.get(name), list)
      if (change !== undefined) changes.changeMessage(change)
    }
    const then = this.#onCompared
    this.#held = this.#onCompared = this.#remindersSetWithRelativeTime = undefined
    activation.record(changes)
    commits.resume()
    then?.()
  }
  #compare(stored: StoredMessage | undefined, list: readonly MessageChange[]): MessageChange | undefined {
    const { inbox } = this.#activation
    const set = list.at(-1)!
    if (stored === undefined) return unlessOver(set).kind === 'delete' ? undefined : set
    if (set.kind !== 'remind') return set
    const now = Math.max(this.#activation.data.now(), inbox.sweptAt)
    if (list[0]!.kind === 'delete' && stored.due > now) return unlessOver({ ...set, keepTime: false })
    const keepsTime = this.#remindersSetWithRelativeTime?.has(set) === true && stored.rule === null
    if (keepsTime && stored.due <= now) return undefined
    try {
      const change = rearmed(stored, keepsTime ? { ...set, due: Math.min(stored.due, set.due) } : set, now)
      const { overdue } = splitBody(change?.kind === 'remind' ? change : stored)
      if (overdue && set.rule !== undefined) (this.#overdue ??= new Map()).set(set.name, { rule: set.rule, overdue })
      return change
    } catch (error) {
      const text = `the stored rule of '${set.name}' cannot be read, so the new one takes its time: ${messageOf(error)}`
      this.#activation.data.log('warn', text)
      return { ...set, due: Math.min(stored.due, set.due) }
    }
  }
}
