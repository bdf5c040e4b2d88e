// Parks the messages of a router whose keys cannot wake yet (wake-queue.ts), or are stopping or starting. A parked
// message returns to the front of the router's queue, and gets a second turn. So it holds up no other key, and moves or
// ends like any queued message.
//
// Invariants:
// - The messages of one key keep their order: they return together, ahead of all that have come later.
// - A refused ask has not run. A tell is refused only in a close. What finds no room here is spilled (spill.ts).
import type { Asker, From } from '../../core/actors/ask.ts'
import { routedCall } from '../../core/actors/call.ts'
import { JOIN, WAKE } from '../../core/behaviors/built-in.ts'
import type { Context } from '../../core/context/context.ts'
import { type ActorId, MailboxFull, OVERLOAD, TroupeError } from '../../core/errors.ts'
import { ASKED, METHOD_SHIFT, PARCEL } from '../../core/frames/message.ts'
import { userTargetOf } from '../../core/groups/routed-message.ts'
import { NEARLY_FULL_FLAG_INDEX } from '../../core/message-budget.ts'
import type { Cell } from '../../core/turns/cell.ts'
import { KINDS } from '../../core/turns/extra.ts'
import type { Mailbox, ParkedMessages } from '../../core/turns/queues/mailbox.ts'
import type { Turn } from '../../core/turns/turn.ts'
import { receiver, type Sends } from '../host.ts'
import { KeyMemory } from './key-memory.ts'
import { SpillQueue } from './spill.ts'
import { POLL_MS, type WakeQueue } from './wake-queue.ts'

/** What parking takes beyond the bytes of a message. */
const MESSAGE_BYTES = 256
/** `ready()` waits while parked messages take more than this share of their limit. */
const CROWDED_SHARE = 1 / 16
/** How many messages move at a time from the off-heap overflow queue back into the router's mailbox. */
const OVERFLOW_REQUEUE_BATCH_SIZE = 512
const REASONS = {
  store: 'too many keys are waiting for the store; try again later',
  thread: 'its thread is overloaded; try again later',
  memory: 'its thread has no memory for another key; try again later',
}

export interface ParkedMessage {
  readonly gate: KeyGate
  readonly key: string
  readonly head: number
  readonly from: From
  argument: unknown
  readonly bytes: number
  readonly trace: unknown
  /** The key's previous message. */
  readonly earlier: ParkedMessage | undefined
  isParked: boolean
}

/** Where the state of a group's keys is. `evictable` keys are stored, and get `PASSIVATE_IF_IDLE` when memory is short. */
type KeyStorage = 'memory' | 'stored' | 'evictable'
/** What `keyGate` gives the router of a group. */
export interface RouterGate {
  /** Call first for each message. True if it had to join older ones in the overflow queue; the turn must then end. */
  tryAppendToKeyOverflow(ctx: Sends, key: string): boolean
  /** Call this before waking a key. If it returns true, the turn's message is parked or refused, and the turn must end. */
  parks(ctx: Sends, key: string): boolean
  /** Sets the current message aside until `release` or `reject`, off the heap if memory is short. End the turn next. */
  hold(ctx: Sends, key: string): void
  /** Fails the key's parked asks with `error`. Its tells become dead letters. */
  reject(key: string, error: TroupeError): void
  /** Returns the messages of all keys to the router. */
  putBackAll(): void
  /** True if messages for the key are parked. */
  has(key: string): boolean
  /** Returns the keys whose messages the router has set aside, until their actors can take them. */
  keysWithParkedMessages(): Iterable<string>
  /** True while messages wait in the overflow queue, where a new message for any key might overtake them. */
  readonly hasMessagesInOverflowQueue: boolean
  /** Returns the key's messages to the router, which may then wake it. */
  release(key: string): void
  /** Counts a key as waking until the returned function is called, for one that takes its memory later. */
  reserve(): () => void
}

/** Returns the calling router's gate, which lets the keys of its group wake only as fast as its thread has room. */
export function keyGate(ctx: Sends, group: string, storage: KeyStorage = 'memory'): RouterGate {
  const { core, cell } = receiver(ctx)
  return (cell!.ensureExtra().parked ??= new KeyGate(cell!, KeyMemory.of(core).queueOf(group), storage)) as KeyGate
}

export class KeyGate implements RouterGate, ParkedMessages {
  #parkedCount = 0
  #spillQueue: SpillQueue | undefined = undefined
  readonly #cell: Cell
  readonly #queue: WakeQueue
  readonly #isStored: boolean
  /** By key: its latest parked message. */
  readonly #latest = new Map<string, ParkedMessage>()
  /** The keys whose messages have returned to the router. */
  readonly #released = new Set<string>()
  /** At most so many turns after `#turnsAtRelease`, the router has taken all that has returned. */
  #turnsNeeded = 0
  #turnsAtRelease = 0

  constructor(cell: Cell, queue: WakeQueue, storage: KeyStorage) {
    this.#cell = cell
    this.#queue = queue
    this.#isStored = storage !== 'memory'
    queue.isEvictable ||= storage === 'evictable'
  }

  get count(): number {
    return this.#parkedCount + (this.#spillQueue?.messages.count ?? 0)
  }
  /** Ends the wait for the released keys. Returns false if one of them has not started yet. */
  tryEndSpawning(): boolean {
    const { status, turns, mailbox, extra } = this.#cell
    if (status !== 'running') return true
    const hasMessages = Boolean(mailbox?.count || extra!.interleavedQueue?.count)
    if (hasMessages && this.#released.size > 0 && (turns - this.#turnsAtRelease) >>> 0 < this.#turnsNeeded) return false
    this.#turnsNeeded = 0
    return extra!.firstChild?.status !== 'placed'
  }
  get isCrowded(): boolean {
    const { memory, pressure, isEvictable } = this.#queue
    // If no key can be passivated to make room, a sender could wait for ever, so only the memory limit applies.
    if (pressure === 'full' && !isEvictable) return false
    return this.count > 0 && memory.parkedBytes > CROWDED_SHARE * memory.maxParkedBytes
  }
  get hasBacklog(): boolean {
    return this.#spillQueue !== undefined || this.isCrowded
  }
  has(key: string): boolean {
    return this.#latest.has(key)
  }
  keysWithParkedMessages(): Iterable<string> {
    return this.#latest.keys()
  }
  get hasMessagesInOverflowQueue(): boolean {
    return this.#spillQueue !== undefined
  }
  hasMessageFrom(isSender: (from: From) => boolean): boolean {
    if (this.#spillQueue?.messages.some((_, from) => isSender(from)) === true) return true
    return this.#latest.values().some(latest => newestFirst(latest).some(({ from }) => isSender(from)))
  }
  reserve(): () => void {
    const done = (): void => this.#queue.onLoaded(done)
    this.#queue.onLoading(done)
    return done
  }

  tryAppendToKeyOverflow(ctx: Sends, key: string): boolean {
    if (this.#spillQueue?.hasOlderMessageFor(key, turnOf(ctx)) !== true) return false
    this.#moveMessageToOverflowQueue(turnOf(ctx), key)
    return true
  }
  #moveMessageToOverflowQueue(turn: Turn, key: string): void {
    const cell = this.#cell
    if (this.#spillQueue === undefined) {
      const spill = (this.#spillQueue = new SpillQueue(cell, head => this.#queueFor(head)))
      cell.core.later(POLL_MS, () => this.#drainOverflowQueueToRouter(spill))
    }
    this.#spillQueue.add(key, turn)
    turn.forwarded()
    if (cell.core.platform.budget.words[NEARLY_FULL_FLAG_INDEX] !== 0) cell.core.backpressure.markBacklogged(cell)
  }
  /** Moves messages from the overflow queue back to the router in batches, until none is left. */
  #drainOverflowQueueToRouter(spill: SpillQueue): void {
    if (spill !== this.#spillQueue) return
    if (spill.messages.count === 0) return void (this.#spillQueue = undefined)
    const { core, status } = this.#cell
    const { memory } = this.#queue
    if (status === 'running' && memory.parkedBytes <= memory.maxParkedBytes) {
      spill.returnBatchToRouter(OVERFLOW_REQUEUE_BATCH_SIZE, memory.maxParkedBytes - memory.parkedBytes)
      this.#proceed()
    }
    const again = (): void => this.#drainOverflowQueueToRouter(spill)
    if (this.#cell.queued) void core.platform.yieldToEventLoop().then(again)
    else core.later(POLL_MS, again)
  }

  parks(ctx: Sends, key: string): boolean {
    if (this.#released.size > 0) {
      if (this.#released.delete(key)) return false
      this.#released.clear() // Released messages come first, so these have expired or been shed.
    }
    if (this.#queue.admits(this)) return false
    const message = this.#park(ctx, key)
    if (message === undefined) return true
    const asker = (message.head & ASKED) === 0 ? undefined : (message.from as Asker)
    this.#queue.add(message, asker === undefined ? 'tells' : this.#hasBegun(asker, message) ? 'begun' : 'asks')
    return true
  }
  hold(ctx: Sends, key: string): void {
    this.#park(ctx, key)
  }
  /** Sets the current message aside until its key is released. Returns undefined if it went to the overflow queue. */
  #park(ctx: Sends, key: string): ParkedMessage | undefined {
    const { memory } = this.#queue
    const turn = turnOf(ctx)
    // Asks get a higher limit of waiting bytes, so that tells cannot crowd out asks that running handlers wait for.
    const maxBytes = (turn.asker === undefined ? 1 : 1 + CROWDED_SHARE) * memory.maxParkedBytes
    // A message back from the overflow queue is older than all still in it, so it stays here even beyond the limit.
    if (memory.parkedBytes > maxBytes && this.#spillQueue?.hasReturned(turn) !== true) {
      this.#moveMessageToOverflowQueue(turn, key)
      return undefined
    }
    const { from, argument, bytes } = turn
    const head = turn.head & ~PARCEL
    const trace = this.#queueFor(head).takenTrace
    const earlier = this.#latest.get(key)
    const message = { gate: this, key, head, from, argument, bytes, trace, earlier, isParked: true }
    turn.forwarded()
    this.#latest.set(key, message)
    this.#parkedCount++
    memory.parkedBytes += sizeOf(message)
    return message
  }
  /** True for the ask of a handler, and for a transaction that holds another actor already. */
  #hasBegun({ chain }: Asker, { key, argument }: ParkedMessage): boolean {
    if (chain !== undefined) return true
    const { handler, args } = routedCall(Array.isArray(argument) ? argument : [])
    return handler === JOIN && (args[0] as readonly string[])[0] !== `${this.#queue.group}/${key}`
  }

  release(key: string): void {
    if (!this.#latest.has(key)) return
    const { count } = this
    this.#putBack(key)
    this.#turnsNeeded += KINDS * (count - this.count)
    this.#released.add(key)
    this.#turnsAtRelease = this.#cell.turns
    this.#proceed()
  }
  putBackAll(): void {
    this.#spillQueue?.returnAllToRouter()
    this.#spillQueue = undefined
    for (const key of [...this.#latest.keys()].toReversed()) this.#putBack(key)
  }
  #putBack(key: string): void {
    for (const message of newestFirst(this.#latest.get(key))) {
      this.#queueFor(message.head).unshift(message, message.bytes, message.trace)
      this.#spillQueue?.markRequeuedAtRouter(message)
      this.#remove(message)
    }
    this.#latest.delete(key)
  }
  refuse(message: ParkedMessage): void {
    this.#report(message, this.#queue.pressure !== 'none' ? 'memory' : this.#isStored ? 'store' : 'thread')
    this.#drop(message)
  }
  reject(key: string, error: TroupeError): void {
    const { core, address } = this.#cell
    for (const message of [...newestFirst(this.#latest.get(key))].toReversed()) {
      if ((message.head & ASKED) !== 0) (message.from as Asker).fail(error)
      else core.undeliverable(address, message.head, message.from, 'stopped', message.argument)
      this.#remove(message)
    }
    this.#latest.delete(key)
    this.#proceed()
  }
  expire(message: ParkedMessage): void {
    const { core, address } = this.#cell
    core.undeliverable(address, message.head, message.from, 'expired', message.argument)
    this.#drop(message)
  }
  #drop(message: ParkedMessage): void {
    this.#remove(message)
    const [latest] = newestFirst(this.#latest.get(message.key))
    if (latest === undefined) this.#latest.delete(message.key)
    else this.#latest.set(message.key, latest)
    this.#proceed()
  }
  #remove(message: ParkedMessage): void {
    message.isParked = false
    message.argument = undefined
    this.#parkedCount--
    this.#queue.memory.parkedBytes -= sizeOf(message)
  }
  /** Lets the router take its messages, and answer those who wait in `ready()`. */
  #proceed(): void {
    if (this.#cell.status === 'running') this.#cell.core.scheduler.enqueue(this.#cell)
  }
  #queueFor(head: number): Mailbox {
    const cell = this.#cell
    if (cell.loaded!.methods[head >> METHOD_SHIFT]!.interleave)
      return (cell.extra!.interleavedQueue ??= cell.core.newMailbox())
    return (cell.mailbox ??= cell.core.takeMailbox())
  }

  #report({ key, head, from, argument }: ParkedMessage, shortage: keyof typeof REASONS): void {
    const { memory, group } = this.#queue
    const { core } = memory
    const { address } = this.#cell
    const { method } = userTargetOf(core, address, core.platform.methods.text(head >> METHOD_SHIFT), argument)
    core.shedder.count(shortage, method === WAKE ? 0 : 1)
    const actor = `${group}/${key}` as ActorId
    const detail = REASONS[shortage]
    if ((head & ASKED) === 0) return core.deadLetters.add(actor, method, 'full', { detail, ran: 'no' }, key)
    const [text, about] = [`${actor}: ${detail}`, { actor, ran: 'no' as const, cause: OVERLOAD }]
    ;(from as Asker).fail(this.#isStored ? new TroupeError('not-stored', text, about) : new MailboxFull(text, about))
  }
}

const turnOf = (ctx: Sends): Turn => (ctx as unknown as Context).turn!
const sizeOf = ({ bytes }: ParkedMessage): number => bytes + MESSAGE_BYTES

function* newestFirst(latest: ParkedMessage | undefined): Generator<ParkedMessage> {
  for (let message = latest; message !== undefined; message = message.earlier) if (message.isParked) yield message
}
