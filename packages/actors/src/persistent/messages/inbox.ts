// Reads the stored messages of one key, and queues each tell and reminder as a turn of its own.
//
// Invariants:
// - The commit of a message's turn deletes the message, or moves it to its next time. So it takes effect once.
// - A read does not show changes that are not stored yet. They are applied to its page, and so are all later ones.
// - One message is queued at a time, in the order of the page.
// - A message that fails stays in the store, and is tried again after a pause that doubles, but at the next time of
//   its rule at the latest. The later tells of its sender wait for it (tell-order.ts), and other messages pass it.
import { handlerIn } from '../../core/behaviors/built-in.ts'
import { messageOf, UnknownMethod } from '../../core/errors.ts'
import { MANY_ARGUMENTS, METHOD_SHIFT, TIMED } from '../../core/frames/message.ts'
import type { SelfCall } from '../../core/turns/self-calls.ts'
import type { Inbox as InboxPage, MessageChange, SetReminder, StoredMessage } from '../../store/contract.ts'
import type { Activation } from '../activation.ts'
import { Changes } from '../changes.ts'
import { publishEvent } from './durable-events.ts'
import { type CallBody, callOf, senderOf } from './message-body.ts'
import { KEY_HAS_FAILING_TELLS_MARKER, StoredTellOrder } from './tell-order.ts'
import { scheduleOf } from '../reminders/schedule.ts'
import { dueCall } from '../reminders/stored-reminder.ts'
import { backoffMs } from '../../client/backoff.ts'

const FIRST_RETRY_DELAY_MS = 1_000
const MAX_RETRY_DELAY_MS = 3_600_000
/** A message that is due within this time gets a timer in memory, as a sweep may come a quarter of a second late. */
const MAX_TIMER_MS = 10_000
/** Slow tells give way to a new read after this time, as a reminder or an event may wait behind their page. */
const TELL_SLICE_MS = 1_000
/** They go on for at least this many times as long as their read took, so that a slow link carries few pages twice. */
const TELL_SLICE_READS = 10

/** A stored message that waits for its turn. */
export class Delivery implements SelfCall {
  readonly method: number
  readonly args: unknown[]
  readonly message: StoredMessage
  /** The change that records the message as handled, once its turn has started. */
  handled!: MessageChange
  cancelled = false
  hasStarted = false
  readonly #start: () => MessageChange

  /** `start` completes the arguments, and returns `handled`. It runs with the turn, so the scheduler counts its time. */
  constructor(method: number, args: unknown[], message: StoredMessage, start: () => MessageChange) {
    this.method = method
    this.args = args
    this.message = message
    this.#start = start
  }
  take(): unknown[] {
    this.hasStarted = true
    this.handled = this.#start()
    return this.args
  }
}

export class Inbox {
  /**
   * How many messages of the mailbox may start before the stored ones are handled. So an ask that follows a stored tell
   * seldom overtakes it, and neither kind starves the other.
   */
  overtakes = Infinity
  /** True if messages of the mailbox may start ahead of the stored ones, regardless of `overtakes`. */
  isOvertaken = false
  /** True while the next stored message is a suspect that waits for its slot. The mailbox goes on meanwhile. */
  isHeld = false
  /** Counts the attempts at messages that have failed before. */
  retries = 0
  /** The time of the latest sweep that has woken the key. The sweeping node's clock may be ahead of this one's. */
  sweptAt = 0
  /** False if due messages are left to the sweeps, so that another process may get them. */
  setsTimers = true
  /** True if the latest read has left messages in the store. */
  isBehind = false
  /** Keeps each sender's stored tells in order behind a failing one. Set only if a tell may be failing. */
  order: StoredTellOrder | undefined = undefined
  readonly #activation: Activation
  /** `queued`: a read waits for its batch. `sent`: the store has it. `handling`: its page is being worked off. */
  #phase: 'idle' | 'queued' | 'sent' | 'handling' | 'closed' = 'idle'
  /** True if the store may have messages that the latest read has not seen. */
  #isStale = false
  /** True if a read was asked for since the latest one was sent. */
  #isRequested = false
  #sentAt = 0
  /** How long the latest read took. Undefined until it is answered. */
  #readMs: number | undefined = undefined
  /** When the first tell of the page started. */
  #tellsSince: number | undefined = undefined
  /** While a read is sent: the changes that it cannot see. */
  #unseen: Changes[] = []
  #page: Map<string, StoredMessage> | undefined = undefined
  #delivery: Delivery | undefined = undefined
  /** The names of the events that are being published. */
  #publishing: Set<string> | undefined = undefined
  /** By message name: the functions that cancel the timers. */
  #timers: Map<string, () => void> | undefined = undefined
  #onRead: (() => void)[] = []
  /** The names of the messages whose turns have started since the latest read of `takeTells` began. */
  #startedNames: Set<string> | undefined = undefined

  constructor(activation: Activation) {
    this.#activation = activation
  }

  get hasWork(): boolean {
    return (this.#phase !== 'idle' && this.#phase !== 'closed') || (this.#publishing?.size ?? 0) > 0
  }
  /** True if no read is in flight and no page is open, so that a claim may read the inbox. */
  get isIdle(): boolean {
    return this.#phase === 'idle'
  }
  /** True while the store has a read, or a message waits for its probation. */
  get isInFlight(): boolean {
    return this.#phase === 'queued' || this.#phase === 'sent' || this.isHeld
  }
  /** The messages that have been read, and whose turns have not started. */
  get waiting(): Iterable<StoredMessage> {
    return this.#page?.values() ?? []
  }
  isHandling(name: string): boolean {
    return this.#activation.transactions.open?.delivery?.message.name === name || this.#publishing?.has(name) === true
  }

  // ── reading ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** Handles a wake-up. `onRead` is called when the store has answered a read. */
  wake(onRead: (() => void) | undefined, sweptAt: number): void {
    this.sweptAt = Math.max(this.sweptAt, sweptAt)
    if (this.#phase === 'closed') return onRead?.()
    this.#takePrecedence()
    this.#request()
    // The next read waits for a slow `started` and slow handlers, and the sweeper must not.
    if (this.#readMs !== undefined) onRead?.()
    else if (onRead !== undefined) this.#onRead.push(onRead)
  }
  #takePrecedence(): void {
    this.overtakes = Math.min(this.overtakes, this.#activation.cell.mailbox?.count ?? 0)
  }
  #request(): void {
    if (this.#phase === 'sent' || this.#phase === 'handling') this.#isStale = this.#isRequested = true
    if (this.#phase !== 'idle') return
    const activation = this.#activation
    const { group, key } = activation
    this.expect()
    activation.whenStoreHasRoom(() =>
      activation.thread.store.submit(
        activation,
        () => (this.sending() ? ({ kind: 'inbox', group, key } as const) : undefined),
        answer => (answer.kind === 'failed' ? activation.lose(answer.reason) : this.receive(answer)),
      ),
    )
  }
  /** Notes that a read or a claim waits for its batch. */
  expect(): void {
    this.#phase = 'queued'
    this.#readMs = this.#tellsSince = undefined
  }
  /** Notes that the read or the claim is being sent. Returns false if it is not wanted any more. */
  sending(): boolean {
    if (this.#phase !== 'queued') return false
    this.#phase = 'sent'
    this.#isStale = this.#isRequested = false
    this.#sentAt = this.#activation.core.platform.now()
    this.#unseen = this.#activation.commits.unordered
    return true
  }
  /** Notes that the store has answered. The page of a claim is received only after `started`. */
  answered(): void {
    this.#readMs ??= this.#activation.core.platform.now() - this.#sentAt
    for (const onRead of this.#onRead.splice(0)) onRead()
  }
  /** Takes the answer to the read or the claim. */
  receive(page: InboxPage): void {
    if (this.#phase !== 'sent') return
    const preparing = this.order?.prepare(page.messages)
    if (preparing === undefined) return this.#open(page)
    // Each read of the inbox has its own `#unseen` list, so comparing lists shows whether a newer read began.
    const unseen = this.#unseen
    const isAwaited = (): boolean => this.#phase === 'sent' && this.#unseen === unseen
    preparing.then(
      () => isAwaited() && this.#open(page),
      (error: unknown) => isAwaited() && this.#activation.lose(messageOf(error)),
    )
  }
  #open({ messages, more }: InboxPage): void {
    this.#phase = 'handling'
    this.isBehind = more
    if (messages.length > 0) {
      const page = (this.#page = new Map(messages.map(message => [message.name, message])))
      for (const changes of this.#unseen) applyTo(page, changes)
      // If only events are left, the end of their publishing asks for the next page.
      this.#isStale ||= more && messages.some(({ kind, name }) => kind !== 'event' || !page.has(name))
      for (const message of page.values()) if (message.kind === 'event') this.#publish(message, more)
      this.#takePrecedence()
    }
    this.#unseen = []
    this.answered()
    this.#queueNext()
    this.#activation.proceed()
  }

  /**
   * Reads up to `limit` messages, more than a page has, and gives the arguments of the tells for `method` to `handle`, in
   * one transaction that deletes them. Resolves with true if more may be stored. Call it between turns, one at a time.
   */
  async takeTells(method: string, limit: number, handle: (calls: (readonly unknown[])[]) => void): Promise<boolean> {
    const { group, key, thread, data } = this.#activation
    const started = (this.#startedNames = new Set())
    await data.stored()
    const { items, more } = await thread.store.retrying(
      () => thread.store.messages({ group, key, limit }),
      () => !data.isEnded,
    )
    this.#startedNames = undefined
    const tells = items
      .filter(({ kind, name, tries }) => kind === 'tell' && tries === 0 && !started.has(name))
      .map(({ name, body }) => ({ name, call: data.decode(body) as CallBody }))
      .filter(({ call }) => call.method === method)
    if (tells.length === 0 || this.#phase === 'closed') return false
    data.transact(() => {
      for (const { name } of tells) data.changesFor('takeTells').changeMessage({ kind: 'delete', name })
      handle(tells.map(({ call }) => call.args))
    })
    return more
  }

  /** Takes note of a transaction that has ended. */
  changed(changes: Changes): void {
    if (changes.messages === undefined && !changes.forgets) return
    this.order?.advance(changes)
    if (this.#phase === 'sent') this.#unseen.push(changes)
    if (this.#page === undefined) return
    applyTo(this.#page, changes)
    const delivery = this.#delivery
    if (delivery === undefined || delivery.hasStarted || this.#page.get(delivery.message.name) === delivery.message)
      return
    delivery.cancelled = true
    this.#queueNext()
  }
  /** Takes note of a commit, whose messages may be due soon. */
  stored({ messages, events }: Changes): void {
    if (events !== undefined) this.#request()
    if (messages !== undefined && this.#phase !== 'closed')
      for (const list of messages.values()) for (const change of list) this.#setTimer(change)
  }
  #setTimer(change: MessageChange): void {
    const { core } = this.#activation
    const { name } = change
    if (change.kind === 'remind' && change.keepTime === true && this.#timers?.has(name)) return
    this.#timers?.get(name)?.()
    this.#timers?.delete(name)
    if (change.kind === 'delete' || !this.setsTimers) return
    // Another process may have what the message has failed for, such as a group.
    if (change.kind === 'fail' && this.#activation.thread.sharing.mode === 'shared') return
    const ms = (change.kind === 'fail' ? change.retryAt : change.due) - core.platform.wall()
    if (ms > MAX_TIMER_MS) return
    // One ms more, as the timers' clock and the wall clock round differently.
    const cancel = core.later(Math.max(0, ms + 1), () => {
      this.#timers!.delete(name)
      this.#request()
    })
    ;(this.#timers ??= new Map()).set(name, cancel)
  }

  /** Forgets the messages that have been read and not handled. */
  dropPage(): void {
    this.#page = undefined
    if (this.#delivery !== undefined) this.#delivery.cancelled = true
  }
  /** Stops reading and delivering. What is not handled stays in the store. */
  close(): void {
    this.#phase = 'closed'
    this.#activation.probation?.pass()
    this.dropPage()
    for (const cancel of this.#timers?.values() ?? []) cancel()
    for (const onRead of this.#onRead.splice(0)) onRead()
  }

  // ── turns ─────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Returns the stored message whose turn has just started, if the turn is for one. */
  takeStarted(): Delivery | undefined {
    const delivery = this.#delivery
    if (delivery?.hasStarted !== true) return undefined
    this.#delivery = undefined
    this.#page?.delete(delivery.message.name)
    this.#startedNames?.add(delivery.message.name)
    if (delivery.message.tries > 0) this.retries++
    if (delivery.message.kind === 'tell') this.#tellsSince ??= this.#activation.core.platform.now()
    return delivery
  }
  /** Continues after the turn of a stored message. After a turn that has awaited, one other message may go first. */
  finished({ message }: Delivery, hasAwaited: boolean): void {
    this.#activation.probation?.survived(message.name)
    if (hasAwaited) this.overtakes = Math.max(this.overtakes, 1)
    if (this.#isRequested && this.#isTellSliceOver()) this.#page = undefined
    this.#queueNext()
  }
  #isTellSliceOver(): boolean {
    if (this.#tellsSince === undefined) return false
    const sliceMs = Math.max(TELL_SLICE_MS, TELL_SLICE_READS * this.#readMs!)
    return this.#activation.core.platform.now() - this.#tellsSince >= sliceMs
  }
  /** Stores that a message has failed, and when to try it again. */
  failed(message: StoredMessage, error: unknown): void {
    this.recordBookkeeping(changes => {
      changes.changeMessage(this.#failureOf(message, messageOf(error)))
      if (senderOf(message) !== undefined)
        (this.order ??= StoredTellOrder.empty(this.#activation)).failed(message, changes)
    })
  }
  /**
   * Like `failed`, for a message whose commit the store has rejected. That ends the activation, so the failure is a
   * commit of its own, ahead of the next claim. If it is lost, the message is only tried again sooner.
   */
  rejected(message: StoredMessage, why: string): void {
    const {
      group,
      key,
      ownership: { epoch },
      thread,
    } = this.#activation
    const messages = [this.#failureOf(message, why)]
    void thread.store.send({ kind: 'commit', group, key, epoch, messages, receipts: [KEY_HAS_FAILING_TELLS_MARKER] })
  }
  #failureOf(message: StoredMessage, error: string): MessageChange {
    const { name, tries } = message
    return { kind: 'fail', name, tries: tries + 1, error, retryAt: retryTime(message, this.#activation.data.now()) }
  }
  /** Commits the changes to stored messages that `fill` makes, outside any handler's turn. */
  recordBookkeeping(fill: (changes: Changes) => void): void {
    const changes = new Changes()
    changes.isBookkeeping = true
    fill(changes)
    this.#activation.record(changes)
  }

  #queueNext(): void {
    this.#delivery = undefined
    this.isHeld = false
    if (this.#phase !== 'handling') return
    const { cell, core, probation } = this.#activation
    for (const message of this.#page?.values() ?? []) {
      if (this.order?.postponeIfBehindFailedTell(message) === true) continue
      this.isHeld = probation?.admits(message.name, () => this.#queueNext()) === false
      if (this.isHeld) return
      try {
        this.#delivery = this.#deliveryOf(message)
      } catch (error) {
        this.#giveUpFor(message, error)
        continue
      }
      // This queue is served even while the mailbox waits. The handler's own rules still decide when its turn starts.
      const queue = (cell.extra!.interleavedSystemQueue ??= core.newMailbox())
      queue.push((this.#delivery.method << METHOD_SHIFT) | MANY_ARGUMENTS | TIMED, undefined, this.#delivery, 0)
      return core.scheduler.enqueue(cell)
    }
    probation?.pass()
    this.#page = undefined
    this.#phase = 'idle'
    this.overtakes = Infinity
    if (!this.#isStale) return
    this.#takePrecedence()
    this.#request()
  }
  #deliveryOf(message: StoredMessage): Delivery {
    const activation = this.#activation
    const reminder = message.kind === 'reminder' ? dueCall(message) : undefined
    const call = activation.data.decode((reminder ?? message).body) as CallBody
    if (!Object.hasOwn(activation.behavior.handlers, handlerIn(call.method)))
      throw new UnknownMethod(`'${activation.behavior.name}' has no handler '${call.method}'`)
    const [method, args] = callOf(call)
    return new Delivery(activation.core.platform.methods.intern(method), args, message, () => {
      if (reminder === undefined) return { kind: 'delete', name: message.name }
      const { times, handled } = reminder.take(activation.data.now())
      args.push({ times })
      return handled
    })
  }
  /** Fails a message that has no turn, so that no `fault` event reports it. */
  #giveUpFor(message: StoredMessage, error: unknown): void {
    this.#activation.data.log(
      'error',
      `a stored ${message.kind} has failed, and is tried again later: ${messageOf(error)}`,
    )
    this.failed(message, error)
  }

  #publish(message: StoredMessage, hasMore: boolean): void {
    const activation = this.#activation
    const { name } = message
    const publishing = (this.#publishing ??= new Set())
    this.#page!.delete(name)
    if (publishing.has(name)) return
    publishing.add(name)
    if (message.tries > 0) this.retries++
    const end = (record: () => void): void => {
      publishing.delete(name)
      if (this.#phase === 'closed') return
      record()
      if (hasMore && publishing.size === 0) this.#request()
    }
    publishEvent(activation.thread, activation, message).then(
      () => end(() => this.recordBookkeeping(changes => changes.changeMessage({ kind: 'delete', name }))),
      (error: unknown) => end(() => this.#giveUpFor(message, error)),
    )
  }
}

function retryTime(message: StoredMessage, now: number): number {
  const afterPause = now + backoffMs(FIRST_RETRY_DELAY_MS, message.tries, MAX_RETRY_DELAY_MS)
  if (message.rule === null) return afterPause
  try {
    return Math.min(afterPause, Math.max(now + FIRST_RETRY_DELAY_MS, scheduleOf(message).after(now)))
  } catch {
    return afterPause // The unreadable rule is why the message has failed.
  }
}

/** Makes a page of messages look as if it had been read after these changes were stored. */
function applyTo(page: Map<string, StoredMessage>, { forgets, messages }: Changes): void {
  if (forgets) for (const { kind, name } of page.values()) if (kind === 'reminder') page.delete(name)
  for (const [name, list] of messages ?? []) {
    for (const change of list) {
      const message = page.get(name)
      if (message === undefined) break
      const changed = change.kind === 'remind' ? afterSet(message, change) : undefined
      if (changed === undefined) page.delete(name)
      else page.set(name, changed)
    }
  }
}

/** Returns a reminder as it is after the change, unless its time has moved. */
function afterSet(message: StoredMessage, change: SetReminder): StoredMessage | undefined {
  const { body, due, keepTime, rule = null } = change
  if (keepTime === true && rule === message.rule) return body === message.body ? message : { ...message, body }
  return due === message.due ? { ...message, body, rule, tries: 0 } : undefined
}
