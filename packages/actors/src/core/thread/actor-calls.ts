// What is asked of an actor beside its messages: stop, move, watch, room in its mailbox, news of its children. Where
// the actor is here, a call runs at once; else it goes the way of messages, so it follows an actor that moves.
//
// Invariants: a call for an actor that is about to leave waits, and runs where the actor is then. A call for one that
// has ended finds no cell, and says so to whoever waits.
import { ActorRef } from '../actors/ref.ts'
import type { Address } from '../actors/address.ts'
import { fenceTo } from '../actors/gate.ts'
import { stays } from '../moving/snapshot.ts'
import { type BalanceNotice, receiveNotice } from '../balance/eager.ts'
import { byAll, byNode, type CalledThread, endedForm, endingCall, type Form, list } from './call-forms.ts'
import { Calls } from '../messaging/calls.ts'
import type { Cell } from '../turns/cell.ts'
import { link, unlink } from '../turns/extra.ts'
import { Expired, isLoss, MailboxFull, SystemClosed, type TroupeError } from '../errors.ts'
import * as life from '../supervision/lifecycle.ts'
import { hear, type Numbered } from '../messaging/once.ts'
import type { CloseRequest } from '../supervision/close-stages.ts'
import { FIRST_FAR } from '../platform.ts'
import { FLUSH } from '../behaviors/built-in.ts'
import { hasWork, stopIfIdle } from '../supervision/idle.ts'
import { holdPipedResults, queuePipedResult } from '../turns/end-notices.ts'
import { RELEASE_9 } from '../peers/release.ts'
import type { RoutedRef } from '../actors/keyed-ref.ts'
import { pipeOf } from '../turns/pipes.ts'
import { hasRoomAgain, isGoing, requestStop, stopped } from '../supervision/lifecycle.ts'
import { stallCalls } from './stall-calls.ts'
import { threadCalls } from './thread-calls.ts'
import { Moment, numbersOf, ThreadNumber } from '../values/local-numbers.ts'
import type { Ended } from '../turns/own-calls.ts'
import { ended, lostWith, watched } from '../supervision/death-watch.ts'

/** An address in the arguments of a call. */
const ref = (address: Address): ActorRef => new ActorRef(address, undefined)

/** The actor that a call is for, if it still is; the call was brought to where it is. */
const cellOf = (core: CalledThread, { address }: ActorRef): Cell | undefined =>
  core.directory.at(core.routes.of(address))

/** All calls, by their numbers in frames: those of releases are the same, so a new one comes last. */
const calls = {
  ...threadCalls,
  stop: endingCall(
    byAll(['ref', 'flag'], (core, [ref, drain]: [ActorRef, boolean]) => stopped(cellOf(core, ref), drain)),
  ),
  ready: byAll(['ref'], (core, [ref]: [ActorRef]) => hasRoomAgain(ref.address, cellOf(core, ref))),
  move: byAll(['ref', 'thread', 'moment'], (core, [ref, to, until]: [ActorRef, ThreadNumber, Moment]) =>
    core.handoffs.departures.move(ref.address, cellOf(core, ref), to.number, until.at),
  ),
  shift: byAll(['ref', 'thread', 'moment'], (core, [ref, to, until]: [ActorRef, ThreadNumber, Moment]) =>
    core.handoffs.departures.shift(ref.address, cellOf(core, ref), to.number, until.at),
  ),
  watch: byAll(['ref', 'ref'], (core, [ref, watcher]: [ActorRef, ActorRef]) =>
    watched(core, ref.address, cellOf(core, ref), watcher.address),
  ),
  unwatch: byAll(['ref', 'ref'], (core, [ref, watcher]: [ActorRef, ActorRef]) => {
    cellOf(core, ref)?.extra?.watchers?.delete(watcher.id)
  }),
  ended: byAll(['ref', endedForm], (core, [watcher, how]: [ActorRef, Ended], from) => {
    const cell = cellOf(core, watcher)
    if (cell !== undefined) core.calls.endedOn(from, cell, how)
  }),
  childAdopted: byAll(['ref', 'ref'], (core, [parent, child]: [ActorRef, ActorRef]) => {
    const cell = cellOf(core, parent)
    if (isGoing(cell)) (cell.more.away ??= new Map()).set(child.id, child.address)
    else stopChild(core, child)
  }),
  /** Whether a child of that parent lives; one that does not is no child any more. */
  parented: byAll(['ref', 'ref'], (core, [child, parent]: [ActorRef, ActorRef]) => {
    if (!isGoing(cellOf(core, child))) core.calls.childLost(parent.address, child.address)
  }),
  /** A child whose parent's thread was lost: it goes on with a parent that goes on. */
  orphaned: byAll(['ref', 'ref'], (core, [parent, child]: [ActorRef, ActorRef]) => {
    const cell = cellOf(core, parent)
    if (isGoing(cell) && cell.extra?.reborn !== true) (cell.more.away ??= new Map()).set(child.id, child.address)
    else stopChild(core, child)
  }),
  /** Whether an actor with a name lives; if not, others can have it. */
  named: byAll(['ref', 'text'], (core, [ref, name]: [ActorRef, string]) => {
    if (isGoing(cellOf(core, ref))) core.names.confirm(name, ref.address)
    else void core.names.release(name, ref.address)
  }),
  childGone: byAll(['ref', 'ref'], (core, [parent, child]: [ActorRef, ActorRef]) => {
    cellOf(core, parent)?.extra?.away?.delete(child.id)
  }),
  childFault: byAll(['ref', 'error'], (core, [parent, error]: [ActorRef, TroupeError]) => {
    const cell = cellOf(core, parent)
    if (cell !== undefined) life.fault(cell, error, '(child)', undefined)
  }),
  /** What a promise has given, of an actor that has moved since it asked for that. */
  piped: byAll(
    ['ref', 'whole', 'whole', list('any')],
    (core, [ref, lives, number, args]: [ActorRef, number, number, unknown[]]) => {
      const cell = cellOf(core, ref)
      const pipe = cell && pipeOf(cell, lives, number)
      if (pipe === undefined) return
      const copies = args.map(arg => core.copyFor(arg, cell))
      queuePipedResult(cell!, cell!.methodNamed(pipe.method), copies)
    },
  ),
  /** A message that may have come before. */
  once: byAll(['ref', 'text', 'whole', 'text', list('any')], (core, [ref, ...message]: [ActorRef, ...Numbered]) =>
    hear(core, ref.address, cellOf(core, ref), message),
  ),
  pipeFailed: byAll(
    ['ref', 'whole', 'whole', 'error'],
    (core, [ref, lives, number, error]: [ActorRef, number, number, TroupeError]) => {
      const cell = cellOf(core, ref)
      const pipe = cell && pipeOf(cell, lives, number)
      if (pipe !== undefined) cell!.fault(error, pipe.method, undefined)
    },
  ),
  /**
   * By a thread of another node that often sends here: where it can connect to this one, and the key for that
   * (runtime/paths/paths.ts).
   */
  path: byAll([], (core, _, from) => core.platform.path?.(from)),
  /** To the chair of a roll call, and by it (core/cluster/roll-call.ts). */
  present: byAll(['text', 'text', list('thread')], (core, [id, sum, told]: [string, string, ThreadNumber[]], from) =>
    core.nodes.losses.rollCalls.answered(id, from, sum, numbersOf(told)),
  ),
  allPresent: byAll(['text', list('thread')], (core, [id, tellers]: [string, ThreadNumber[]], from) =>
    core.nodes.losses.allPresent(id, numbersOf(tellers), from),
  ),
  // The calls from here on are for release 9 and later.
  hasWork: byAll(['ref'], (core, [ref]: [ActorRef]) => {
    const cell = cellOf(core, ref)
    return cell !== undefined && hasWork(cell)
  }),
  stopIfIdle: byAll(['ref'], (core, [ref]: [ActorRef]) => stopIfIdle(cellOf(core, ref))),
  openAsks: byAll([list('whole')], (core, [numbers]: [number[]]) =>
    numbers.filter(number => core.asks.find(number) !== undefined),
  ),
  /** Answers once the key's router has passed on all that this thread has sent to the key. */
  flushKey: byAll(['routed'], (_core, [key]: [RoutedRef]) => key.askUnknown(FLUSH, [])),
  /** Between the threads of one process: what eager balancing has learned about a behavior. */
  balance: byNode((core, notice: BalanceNotice) => receiveNotice(core, notice)),
  ...stallCalls,
  hasEnded: byAll(['ref'], (core, [ref]: [ActorRef]) => hasStopped(cellOf(core, ref))),
}
export type CallName = keyof typeof calls
export const callNames: readonly string[] = Object.keys(calls)
/** What the arguments of each hold; undefined where other nodes may not make it. */
export const callForms: readonly (Form | undefined)[] = Object.values(calls).map(({ form }) => form)

export class ActorCalls extends Calls<CallName, CalledThread> {
  constructor(core: CalledThread) {
    super(core, calls)
  }

  /** The actor, where it is here; and gone: whether it can only have ended. */
  #look(to: Address): { cell: Cell | undefined; gone: boolean } {
    const address = this.core.routes.of(to)
    const cell = this.core.directory.at(address)
    return { cell, gone: cell === undefined && address.route === undefined && address.local }
  }

  /** Whether messages go straight into its mailbox. Just after it has moved here, earlier ones may be on their way. */
  #isDirect(to: Address): boolean {
    return this.core.routes.of(to).cell !== undefined
  }

  /** Makes a call where the actor is: here at once, unless it is about to leave, or by the way of messages. */
  #tell(to: Address, name: CallName, ...args: readonly unknown[]): void {
    const { cell, gone } = this.#look(to)
    if (cell === undefined && !gone) return this.sendActor(to, name, [ref(to), ...args])
    if (cell !== undefined && this.core.handoffs.departures.defers(cell, () => this.#tell(to, name, ...args))) return
    calls[name].run(this.core, [ref(to), ...args] as never, this.core.platform.thread)
  }

  /** The same for news of `sender`'s end, which must not overtake the messages that it has sent. */
  #tellBehindMessages(to: Address, name: CallName, news: unknown, sender: Cell | undefined): void {
    const { core } = this
    const { cell, gone } = this.#look(to)
    if (gone) return
    const isDirect = cell !== undefined && this.#isDirect(to) && fenceTo(sender, to) === undefined
    if (!isDirect) return this.sendBehindMessages(to, name, [ref(to), news], sender)
    if (core.handoffs.departures.defers(cell, () => this.#tellBehindMessages(to, name, news, sender))) return
    calls[name].run(core, [ref(to), news] as never, core.platform.thread)
  }

  /** Whether a thread has the calls that release 9 has added. */
  #isRelease9(thread: number): boolean {
    return thread < FIRST_FAR || this.core.nodes.releaseOf(thread) >= RELEASE_9
  }

  /**
   * Messages for the actor of a key take a detour, by a gateway and a router. Resolves when those from a thread have
   * arrived. Returns undefined where there is nothing to wait for.
   */
  #flushKey(thread: number, ref: RoutedRef | undefined): Promise<unknown> | undefined {
    const { core } = this
    if (ref === undefined || core.closing || !this.#areAllRelease9) return undefined
    const key = ref.bound(undefined)
    const flushed = thread === core.platform.thread ? key.askUnknown(FLUSH, []) : this.ask(thread, 'flushKey', [key])
    const { promise, resolve } = Promise.withResolvers<unknown>()
    // A thread that is blocked or lost must not keep the news back.
    const cancel = core.later(core.limits.askDeadline, () => resolve(undefined))
    flushed.then(resolve, resolve)
    return promise.finally(cancel)
  }
  /** A watcher here learns of an end on that thread. */
  endedOn(thread: number, watcher: Cell, how: Ended): void {
    const watch = how.why === 'lost' ? undefined : watcher.extra?.watching?.get(how.actor)
    const flushed = watch && this.#flushKey(thread, watch.onBehalfOf ?? watcher.extra!.as)
    if (flushed === undefined) return ended(watcher, how)
    void flushed.then(() => {
      const hasLeft = watcher.status === 'leaving' || watcher.status === 'moved'
      if (hasLeft) this.#tell(watcher.address, 'ended', how)
      else ended(watcher, how)
    })
  }
  /** A promise is about to tell an actor of an end on that thread. Resolves when it may. */
  async afterMessagesFrom(thread: number, cell: Cell): Promise<void> {
    if (isGoing(cell)) await this.#flushKey(thread, cell.extra?.as)
    holdPipedResults(cell)
  }

  async hasWork(address: Address): Promise<boolean> {
    const { cell, gone } = this.#look(address)
    if (cell !== undefined || gone) return cell !== undefined && hasWork(cell)
    if (!this.#reachesRelease9(address)) return true
    const until = this.core.platform.now() + this.core.limits.askDeadline
    return (await this.askActor(address, 'hasWork', [ref(address)], true, until).catch(() => true)) !== false
  }
  /** False also where that cannot be found out. */
  async hasEnded(address: Address): Promise<boolean> {
    const { cell, gone } = this.#look(address)
    if (cell !== undefined || gone) return hasStopped(cell)
    if (!this.#reachesRelease9(address)) return false
    const retry = (): Promise<boolean> => this.hasEnded(address)
    return (await this.askActor(address, 'hasEnded', [ref(address)], false, retry).catch(() => false)) === true
  }
  /** `by` has sent the actor's messages. While any of them are held back after a move, the actor is not idle. */
  async stopIfIdle(address: Address, by: Cell | undefined): Promise<boolean> {
    const { cell, gone } = this.#look(address)
    if (fenceTo(by, address) !== undefined) return false
    if (cell !== undefined && !this.#isDirect(address)) return false
    if (cell !== undefined || gone) return stopIfIdle(cell)
    if (!this.#reachesRelease9(address)) return this.stop(address, true).then(() => true)
    const retry = (): Promise<boolean> => this.stopIfIdle(address, by)
    return (await this.askActor(address, 'stopIfIdle', [ref(address)], true, retry).catch(() => false)) === true
  }
  /** A call follows an actor that moves, so it may pass by any node. */
  #reachesRelease9(address: Address): boolean {
    return this.core.routes.placeOf(address) < FIRST_FAR || this.#areAllRelease9
  }
  get #areAllRelease9(): boolean {
    return this.core.sites.all.every(({ release }) => release >= RELEASE_9)
  }
  async openAsks(thread: number, numbers: readonly number[]): Promise<readonly number[]> {
    if (this.core.peers.hasLost(thread)) return []
    if (!this.#isRelease9(thread)) return numbers
    const open = await this.ask(thread, 'openAsks', [numbers]).catch(() => numbers)
    return Array.isArray(open) ? (open as number[]) : numbers
  }
  close(thread: number, request: CloseRequest): Promise<unknown> {
    return this.ask(thread, 'close', request)
  }

  async stop(address: Address, drain: boolean): Promise<void> {
    const { cell, gone } = this.#look(address)
    if (gone || (cell !== undefined && (!drain || this.#isDirect(address)))) return stopped(cell, drain)
    const args = [ref(address), drain]
    const again = (): Promise<void> => this.stop(address, drain)
    // behind what was told before, if the way has room for it
    await this.askActor(address, 'stop', args, true, again).catch((error: unknown) => {
      if (error instanceof MailboxFull) return this.askActor(address, 'stop', args, false, again).catch(unlessGone)
      return unlessGone(error)
    })
  }
  async ready(address: Address): Promise<void> {
    for (;;) {
      const { cell, gone } = this.#look(address)
      if (gone || (cell !== undefined && this.#isDirect(address))) return hasRoomAgain(address, cell)
      if (this.core.closing) throw new SystemClosed('ready: the system is closed')
      try {
        // behind all that was sent before, so the reply says that it has been taken in
        return void (await this.askActor(address, 'ready', [ref(address)], true, () => this.ready(address)))
      } catch (error) {
        if (!(error instanceof MailboxFull)) throw error
        await this.core.sleep(1)
      }
    }
  }
  /** `until`: by the common clock, when it must have been done. */
  async move(address: Address, to: number, until: number): Promise<void> {
    const { cell, gone } = this.#look(address)
    if (cell !== undefined || gone) return this.core.handoffs.departures.move(address, cell, to, until)
    await this.#move('move', address, to, until)
  }
  /** The same where the system itself wants it: what is pinned stays. */
  async shift(address: Address, to: number, until: number): Promise<void> {
    const { cell, gone } = this.#look(address)
    if (cell !== undefined || gone) return this.core.handoffs.departures.shift(address, cell, to, until)
    await this.#move('shift', address, to, until)
  }
  async #move(operation: 'move' | 'shift', address: Address, to: number, until: number): Promise<void> {
    try {
      const args = [ref(address), new ThreadNumber(to), new Moment(until)]
      await this.askActor(address, operation, args, false, until + this.core.limits.askDeadline)
    } catch (error) {
      if (!(error instanceof Expired)) throw error
      throw stays(address, 'late', 'or it has moved: a thread that knew was lost, so this is not known')
    }
  }
  watch(address: Address, watcher: Address): void {
    const { cell, gone } = this.#look(address)
    const { core } = this
    if (cell !== undefined || gone) return watched(core, address, cell, watcher)
    const place = core.routes.placeOf(address)
    if (core.peers.isGone(place)) this.ended(watcher, lostWith(address, place))
    else this.sendActor(address, 'watch', [ref(address), ref(watcher)])
  }
  /** Resolves when all that this thread has sent to the actor has been taken into its mailbox, or turned away. */
  async flush(address: Address, until: number): Promise<void> {
    // every release answers this call at once, and no actor has a use for watching itself
    await this.askActor(address, 'unwatch', [ref(address), ref(address)], true, until)
  }
  unwatch(address: Address, watcher: Address): void {
    this.#tell(address, 'unwatch', ref(watcher))
  }
  ended(watcher: Address, how: Ended, sender?: Cell): void {
    this.#tellBehindMessages(watcher, 'ended', how, sender)
  }
  /** A goroutine was started by one whose parent is now its own. That one may have stopped meanwhile, which ends it. */
  childAdopted(parent: Address, child: Cell): void {
    const { core } = this
    const { cell, gone } = this.#look(parent)
    if (gone || (cell !== undefined && !isGoing(cell))) return requestStop(child, false)
    if (cell !== undefined) {
      if (core.handoffs.departures.defers(cell, () => this.childAdopted(parent, child))) return
      link(cell, child)
    } else if (core.peers.isGone(core.routes.placeOf(parent))) requestStop(child, false)
    else this.sendActor(parent, 'childAdopted', [ref(parent), ref(child.address)])
  }
  childGone(parent: Address, child: Cell): void {
    const { cell, gone } = this.#look(parent)
    if (gone) return
    if (cell === undefined) return this.sendActor(parent, 'childGone', [ref(parent), ref(child.address)])
    if (this.core.handoffs.departures.defers(cell, () => this.childGone(parent, child))) return
    unlink(cell, child)
    cell.extra?.away?.delete(child.address.id)
  }
  orphaned(parent: Address, child: Cell): void {
    this.#tell(parent, 'orphaned', ref(child.address))
  }
  parented(child: Address, parent: Address): void {
    this.#tell(child, 'parented', ref(parent))
  }
  named(address: Address, name: string): void {
    const { names, peers, routes } = this.core
    // A call to a thread that nobody stands in for is dropped.
    const isLost = this.#look(address).cell === undefined && peers.isForsaken(routes.placeOf(address))
    if (isLost) void names.release(name, address)
    else this.#tell(address, 'named', name)
  }
  childLost(parent: Address, child: Address): void {
    this.#tell(parent, 'childGone', ref(child))
  }
  childFault(parent: Address, error: TroupeError, child: Cell): void {
    this.#tellBehindMessages(parent, 'childFault', error, child)
  }
  piped(to: Address, lives: number, number: number, args: unknown[]): void {
    this.#tell(to, 'piped', lives, number, args)
  }
  once(to: Address, message: Numbered): void {
    this.#tell(to, 'once', ...message)
  }
  pipeFailed(to: Address, lives: number, number: number, error: unknown): void {
    this.#tell(to, 'pipeFailed', lives, number, this.core.failures.own(error))
  }
}

function hasStopped(cell: Cell | undefined): boolean {
  return cell === undefined || cell.status === 'stopped'
}

/** Its parent has ended. In a system that is closing its own thread stops it. */
function stopChild(core: CalledThread, { address }: ActorRef): void {
  if (!core.closing) void core.stop(address, false)
}

/** A stop has nothing to do where the thread has ended with the actor. */
function unlessGone(error: unknown): void {
  if (!(isLoss(error) || error instanceof SystemClosed)) throw error
}
