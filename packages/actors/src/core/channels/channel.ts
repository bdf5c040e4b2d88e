// A channel as one thread knows it. Either its home is here, then all is done at once in this thread's memory; or it is
// elsewhere, and a Proxy speaks with it.
//
// Invariants: exactly one of `home` and `proxy` is set; they change places when the home moves, while whoever holds an
// end of the channel keeps this object. A channel that no other thread has ever seen has no key. One that is `broken`,
// since a thread that it needed is gone, is so for this thread for good.
import { checkParts } from '../behaviors/definition.ts'
import { type ActorId, InvalidCall, inWords, type TroupeError } from '../errors.ts'
import type { Cell } from '../turns/cell.ts'
import { DRAINED, Home, NOTHING } from './home.ts'
import type { ChannelKey } from '../frames/channel-frame.ts'
import type { Proxy } from './proxy.ts'
import type { DeadReason } from '../actors/dead-letters.ts'
import { closedError } from './errors.ts'
import { isProducer, Stream } from './stream.ts'
import { type Held, hold, offer } from './value.ts'
import { checkGoing, due, END, Wait } from './waiter.ts'
import type { ChannelThread } from './thread.ts'

// ── what it is made with ─────────────────────────────────────────────────────────────────────────────────────

// Invariant: capacity is a whole number, 0 or more; whatever else is passed is refused where the channel is made.
export type ChannelOverflow = 'wait' | 'dropOldest' | 'dropNewest'
export const OVERFLOWS: readonly ChannelOverflow[] = ['wait', 'dropOldest', 'dropNewest']

export interface ChannelOptions {
  capacity?: number
  overflow?: ChannelOverflow
}
/** Throws InvalidCall where the options make no sense. */
export function checkedChannel(options: ChannelOptions): Required<ChannelOptions> {
  checkParts('channel', options, ['capacity', 'overflow'])
  const { capacity = 0, overflow = 'wait' } = options
  if (!(Number.isInteger(capacity) && capacity >= 0)) {
    throw new InvalidCall(`channel: capacity is ${inWords(capacity)}; it must be a whole number of values, 0 or more`)
  }
  if (!OVERFLOWS.includes(overflow)) {
    throw new InvalidCall(`channel: overflow is ${inWords(overflow)}; it must be one of ${OVERFLOWS.join(', ')}`)
  }
  return { capacity, overflow }
}

// ── the channel ──────────────────────────────────────────────────────────────────────────────────────────────

/** What most sends give: nothing to wait for. */
const DONE = Promise.resolve(undefined)

export type Received = { readonly value: unknown; readonly done: undefined } | typeof END

export class Chan {
  readonly core: ChannelThread
  readonly capacity: number
  readonly overflow: ChannelOverflow
  key: ChannelKey | undefined
  home: Home | undefined = undefined
  proxy: Proxy | undefined = undefined
  broken: TroupeError | undefined = undefined
  /** Undefined until it is a streamed reply, or fails. */
  stream: Stream | undefined = undefined
  /** Made by a program or in `started`, so it outlives the callers that read it. Only the home's value counts. */
  isShared: boolean | undefined = undefined
  /** It has been closed here, behind what is still under way. */
  #closing = false

  constructor(core: ChannelThread, capacity: number, overflow: ChannelOverflow, key?: ChannelKey) {
    this.core = core
    this.capacity = capacity
    this.overflow = overflow
    this.key = key
  }
  static here(core: ChannelThread, capacity: number, overflow: ChannelOverflow): Chan {
    const chan = new Chan(core, capacity, overflow)
    chan.home = new Home(chan)
    return chan
  }

  get id(): ActorId {
    return this.core.channels.idOf(this.key)
  }
  get closed(): boolean {
    const { home, proxy } = this
    return home === undefined ? proxy!.closed : home.state !== 'open' || this.#closing
  }

  ensureStream(): Stream {
    return (this.stream ??= new Stream(this))
  }

  // ── send ────────────────────────────────────────────────────────────────────────────────────────────────────

  send(value: unknown, owner: Cell | undefined): Promise<unknown> {
    const stopped = due(owner)
    if (stopped !== undefined) return stopped
    try {
      this.#checkOpen('send')
      const { proxy, core } = this
      const readerLeft = this.stream?.sendError
      if (readerLeft !== undefined && isProducer(owner)) throw readerLeft
      if (proxy?.put(value) === true) return this.#done()
      const held = hold(core, value)
      if (proxy === undefined && this.#place(held, 'send')) return this.#done()
      return this.#wait(held, owner, true)
    } catch (error) {
      return Promise.reject(error)
    }
  }
  #done(): Promise<unknown> {
    const { channels } = this.core
    return channels.tired() ? channels.rest(undefined) : DONE
  }

  /** Sends if that need not wait, as far as this thread knows. Throws ChannelClosed, TroupeError and NotSendable. */
  sendNow(value: unknown, call: 'send' | 'trySend'): boolean {
    this.#checkOpen(call)
    const { home, proxy, core } = this
    if (home === undefined) return proxy!.put(value)
    if (home.blocked) {
      home.peers?.revoke()
      return false
    }
    return this.#place(offer(core, value), call)
  }

  /** At home. The value's own code, which has run meanwhile, may have closed the channel. */
  #place(held: Held, call: 'send' | 'trySend'): boolean {
    this.#checkOpen(call)
    const home = this.home!
    home.sent++
    home.noSender = undefined
    // what this thread sent while the home was elsewhere is still under way
    return home.peers?.ownUnderWay !== true && home.place(held)
  }
  #checkOpen(call: 'send' | 'trySend' | 'close'): void {
    if (this.broken !== undefined) throw this.broken
    if (this.closed) throw closedError(this.id, call)
  }

  trySend(value: unknown, owner: Cell | undefined): boolean {
    checkGoing(owner)
    const sent = this.sendNow(value, 'trySend')
    if (!sent) this.proxy?.want()
    return sent
  }

  // ── receive ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** `loops`: by a loop, which ends with the system as it does with the channel. */
  receive(owner: Cell | undefined, loops = false): Promise<Received> {
    const { home } = this
    const stopped = due(owner)
    if (stopped !== undefined) return stopped
    if (home !== undefined) {
      home.received++
      home.noReceiver = undefined
      const value = home.get()
      if (value !== NOTHING) return this.#result(value, owner)
    } else if (this.broken !== undefined) return Promise.reject(this.broken)
    return this.#wait(undefined, owner, false, loops) as Promise<Received>
  }

  #result(value: Held, owner: Cell | undefined): Promise<Received> {
    const { channels } = this.core
    try {
      const result = this.#received(value, owner)
      return channels.tired() ? channels.rest(result) : Promise.resolve(result)
    } catch (error) {
      return Promise.reject(error) // a codec of the user's
    }
  }

  /** What can be received at once, as far as this thread knows. */
  receiveNow(owner: Cell | undefined): Received | undefined {
    const { home } = this
    if (home === undefined) return undefined
    home.received++
    home.noReceiver = undefined
    const value = home.get()
    return value === NOTHING ? undefined : this.#received(value, owner)
  }

  tryReceive(owner: Cell | undefined): Received | undefined {
    checkGoing(owner)
    if (this.broken !== undefined) throw this.broken
    this.proxy?.want()
    return this.receiveNow(owner)
  }

  #received(value: Held, owner: Cell | undefined): Received {
    if (value === DRAINED) {
      const failure = this.stream?.failure
      if (failure !== undefined) throw failure
      return END
    }
    return { value: this.core.channels.take(value, owner), done: undefined }
  }

  // ── wait ────────────────────────────────────────────────────────────────────────────────────────────────────

  #wait(value: Held, owner: Cell | undefined, sends: boolean, loops = false): Promise<unknown> {
    const { closed } = this.core.channels
    if (closed !== undefined) return loops ? Promise.resolve(END) : Promise.reject(closed)
    const wait = new Wait(this, owner, sends, undefined, 0)
    wait.value = value
    wait.loops = loops
    const promise = wait.promise()
    try {
      this.enter(wait)
    } catch (error) {
      wait.fail(error as Error)
    }
    return (wait.given = this.core.noted(promise, sends ? 'room in a channel' : 'a value from a channel'))
  }

  /** Begins to wait at the channel's home. Throws NotSendable. */
  enter(wait: Wait): void {
    const { home } = this
    if (wait.over) return
    if (this.broken !== undefined) return wait.breakOff(-1, this.broken)
    const readerLeft = wait.sends ? this.stream?.sendError : undefined
    // only the home knows whether a handler's value has room
    if (readerLeft !== undefined && (home !== undefined || isProducer(wait.owner))) return wait.abandon(readerLeft)
    if (home === undefined) return this.proxy!.enter(wait)
    if (home.peers?.ownUnderWay === true && wait.sends) return home.peers.afterOwn(() => this.enter(wait))
    home.enter(wait, wait.sends)
  }

  // ── close ───────────────────────────────────────────────────────────────────────────────────────────────────

  close(): void {
    this.#checkOpen('close')
    const { home } = this
    if (home === undefined) return this.proxy!.close()
    if (home.peers?.ownUnderWay !== true) return home.close()
    this.#closing = true
    home.peers.afterOwn(() => home.close())
  }

  /** A value was not delivered, by the channel's own rule or because a thread is gone. */
  dropped(reason: DeadReason): void {
    this.core.deadLetters.add(this.id, 'send', reason)
  }
}
