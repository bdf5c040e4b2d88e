// One `select`: its cases, and how exactly one of them takes effect.
//
// First it tries them in random order, so that each ready one is as likely. Where none is ready it waits at all of
// them, and is chosen by whoever comes first: the home of a channel, a timer, a promise, its signal. While all its
// channels are at home on this thread, `settled` decides; as soon as one is elsewhere it has a word in shared memory
// (claims.ts).
//
// Invariants: it ends once. From then on it waits nowhere: its other waiters have left their queues, or their homes
// have been told, its word is given back, its timers are cleared. A case that lost has had no effect: its value is not
// sent, its bytes are not detached.
import { checkParts } from '../behaviors/definition.ts'
import { Aborted, InvalidCall, inWords } from '../errors.ts'
import { AnyCase, type Cases, ChannelCase, PromiseCase, TimeCase, tryCases, want } from './cases.ts'
import { End } from './ends.ts'
import { due, Wait } from './waiter.ts'
import { FIRST_FAR } from '../platform.ts'
import type { Cell } from '../turns/cell.ts'
import type { Received } from './channel.ts'
import type { Outcome } from './claims.ts'
import { offer, spoiled, surrender } from './value.ts'
import { Alarm, type TimerNode } from '../timers.ts'
import type { Listed, Waits } from '../turns/waits.ts'
import type { ChannelThread } from './thread.ts'

// ── the calls ────────────────────────────────────────────────────────────────────────────────────────────────
// `select` and `trySelect`, from the cases as users write them.
//
// Invariant: a select belongs to the system of its channels. One without any, which can only wait for a time or a
// promise, belongs to none, and takes its time from `bareClock`.
/** The clock, and chance, of selects that belong to no system; set by what has them. */
export const bareClock: {
  /** Returns how to clear it. */
  after(ms: number, fire: () => void): () => void
  random(): number
  /** The promise of such a select, for who wants to know who waits. */
  noted<T>(promise: Promise<T>): Promise<T>
} = {
  after: noClock,
  random: noClock,
  noted: promise => promise,
}
function noClock(): never {
  throw new InvalidCall('select: there is no clock')
}

export function selectFrom(cases: Cases, options: { signal?: AbortSignal | undefined } | undefined): Promise<object> {
  const signal = options === undefined ? undefined : signalOf(options)
  if (signal?.aborted === true) return Promise.reject(aborted(signal))
  const first = firstChannel('select', cases)
  if (first === undefined) return bare(cases, signal)
  const stopped = due(first.owner)
  if (stopped !== undefined) return stopped
  const { core } = first.chan
  const names = Object.keys(cases)
  const won = tryCases(names, cases, () => core.platform.random())
  if (won !== undefined) return core.channels.tired() ? core.channels.rest(won) : Promise.resolve(won)
  return new Selection(core, first.owner).wait(names, cases, signal)
}
function signalOf(options: { signal?: AbortSignal | undefined }): AbortSignal | undefined {
  checkParts('select', options, ['signal'])
  const { signal } = options
  if (signal === undefined || typeof signal?.addEventListener === 'function') return signal
  throw new InvalidCall('select: the signal must be an AbortSignal')
}

export function tryFrom(cases: Cases): object | undefined {
  const first = firstChannel('trySelect', cases)
  const names = Object.keys(cases)
  const won = tryCases(names, cases, () => first?.chan.core.platform.random() ?? 0)
  if (won === undefined) for (const name of names) want(cases[name])
  return won
}

/** A case with a channel, if there is one. Throws InvalidCall where these are no cases of one system. */
function firstChannel(call: string, cases: Cases): ChannelCase | undefined {
  if (cases instanceof AnyCase) {
    throw new InvalidCall(`${call}: that is one case; give each a name: { job: jobs.receiving(), late: after(100) }`)
  }
  if (typeof cases !== 'object' || cases === null || Array.isArray(cases)) {
    throw new InvalidCall(`${call}: pass an object of cases: { job: jobs.receiving(), late: after(100) }`)
  }
  let first: ChannelCase | undefined
  for (const name in cases) {
    const one = cases[name]
    if (one === null || one === undefined) continue
    if (!(one instanceof AnyCase)) throw noCase(call, name, one)
    if (!(one instanceof ChannelCase)) continue
    first ??= one
    if (one.chan.core !== first.chan.core)
      throw new InvalidCall(`${call}: its channels belong to different systems; use one select for each system`)
  }
  return first
}
function noCase(call: string, name: string, one: {}): InvalidCall {
  const the = `${call}: the case '${name}' is`
  if (one instanceof End) {
    return new InvalidCall(`${the} a channel; say which: receiving(), or sending(value)`)
  }
  if (typeof (one as PromiseLike<unknown>).then === 'function') {
    return new InvalidCall(`${the} a promise; use receiving() of its channel, or settled(promise)`)
  }
  const advice = 'a case must be ch.receiving(), ch.sending(value), after(ms), settled(promise) or null'
  return new InvalidCall(`${the} ${inWords(one)}; ${advice}`)
}

/** A select without channels. */
function bare(cases: Cases, signal: AbortSignal | undefined): Promise<object> {
  const won = tryCases(Object.keys(cases), cases, () => bareClock.random())
  if (won !== undefined) return Promise.resolve(won)
  const promise = new Promise<object>((resolve, reject) => {
    const leave: (() => void)[] = []
    const end = (then: () => void): void => {
      for (const one of leave) one()
      then()
    }
    const time = soonest(cases)
    if (time !== undefined) leave.push(bareClock.after(time.ms, () => end(() => resolve({ case: time.name }))))
    for (const [name, one] of Object.entries(cases))
      if (one instanceof PromiseCase) leave.push(one.whenSettled(() => end(() => resolve(one.try(name)!))))
    if (signal === undefined) return
    const abort = (): void => end(() => reject(aborted(signal)))
    signal.addEventListener('abort', abort, { once: true })
    leave.push(() => signal.removeEventListener('abort', abort))
  })
  return bareClock.noted(promise)
}
/** Only this one is waited for: of two timers, the longer may come first if the thread stood still between setting them. */
function soonest(cases: Cases): { name: string; ms: number } | undefined {
  let found: { name: string; ms: number } | undefined
  for (const [name, one] of Object.entries(cases))
    if (one instanceof TimeCase && (found === undefined || one.ms < found.ms)) found = { name, ms: one.ms }
  return found
}

// ── one select that waits ────────────────────────────────────────────────────────────────────────────────────

export class Selection implements Listed {
  listed: Waits | undefined = undefined
  prior: Listed | undefined = undefined
  later: Listed | undefined = undefined
  readonly core: ChannelThread
  readonly owner: Cell | undefined
  readonly #names: string[] = []
  readonly #waits: Wait[] = []
  readonly #timers: TimerNode[] = []
  /** How it no longer hears of promises and its signal. */
  readonly #leave: (() => void)[] = []
  /** Decided, where this thread alone decides; and in any case once it has ended. */
  settled = false
  #at = -1
  /** The one whose home, on another node, it is held for, and who wanted to choose it since. */
  #held: Wait | undefined = undefined
  readonly #postponed: (() => void)[] = []
  #word = 0
  #given: Promise<object> | undefined = undefined
  #resolve!: (won: object) => void
  #reject!: (error: unknown) => void

  constructor(core: ChannelThread, owner: Cell | undefined) {
    this.core = core
    this.owner = owner
  }

  /** Waits at all cases. */
  wait(names: readonly string[], cases: Cases, signal: AbortSignal | undefined): Promise<object> {
    const { closed } = this.core.channels
    if (closed !== undefined) return Promise.reject(closed)
    const promise = new Promise<object>((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    this.core.channels.waitsOf(this.owner).add(this)
    try {
      this.#prepare(names, cases)
      if (this.#waits.some(({ chan }) => chan.home === undefined)) this.publish()
      for (const wait of this.#waits) if (!this.settled) wait.chan.enter(wait)
      if (signal !== undefined && !this.settled) this.#follow(signal)
    } catch (error) {
      this.#chosenBy(() => this.lose(error))
    }
    return (this.#given = this.core.noted(promise, 'a select'))
  }

  #prepare(names: readonly string[], cases: Cases): void {
    let since: number | undefined // the same for all times: the thread may stand still between two cases
    for (const name of names) {
      const one = cases[name]
      if (one instanceof ChannelCase) {
        const wait = new Wait(one.chan, one.owner, one.sends, this, this.#names.push(name) - 1)
        if (one.sends) wait.value = offer(this.core, one.value)
        this.#waits.push(wait)
      } else if (one instanceof TimeCase) {
        const timer = new Alarm(() => this.#chosenBy(() => this.#end({ case: name })))
        this.#timers.push(timer)
        this.core.timers.set(timer, (since ??= this.core.platform.now()) + one.ms)
      } else if (one instanceof PromiseCase) {
        this.#leave.push(one.whenSettled(() => this.#chosenBy(() => this.#end(one.try(name)!))))
      }
    }
  }

  #follow(signal: AbortSignal): void {
    const abort = (): void => this.#chosenBy(() => this.lose(aborted(signal)))
    if (signal.aborted) return abort() // the cases' own code may have done that
    signal.addEventListener('abort', abort, { once: true })
    this.#leave.push(() => signal.removeEventListener('abort', abort))
  }

  /** From now on other threads take part in the choice. Throws when too many selects wait so. */
  publish(): void {
    if (this.#at >= 0) return
    const { claims } = this.core
    const at = claims.open()
    if (at < 0)
      throw new InvalidCall(
        'select: too many selects of this thread wait for channels of other threads; let fewer wait at the same time',
      )
    this.#at = at
    this.#word = claims.waiting(at)
    for (const wait of this.#waits) {
      wait.claimAt = at
      wait.claimWord = this.#word
    }
  }

  // ── how it ends ─────────────────────────────────────────────────────────────────────────────────────────────

  /** Chooses the select from this thread, then does what follows; nothing, if it has been chosen already. */
  #chosenBy(then: () => void, lost = -1): void {
    if (this.settled) return
    if (this.#held !== undefined) return void this.#postponed.push(() => this.#chosenBy(then, lost))
    const { claims } = this.core
    const at = this.#at
    // threads of other nodes claim nothing by themselves
    const alone = lost < 0 || lost >= FIRST_FAR
    const outcome = at < 0 ? 'won' : alone ? claims.one(at, this.#word) : claims.oneAfterLoss(at, this.#word, lost)
    if (outcome === 'won') then()
    // claimed by a home that wants it for another select: that is decided within moments
    else if (outcome === 'busy') void this.core.platform.rest().then(() => this.#chosenBy(then, lost))
  }

  /** From now on the home of that wait's channel, on another node, may choose it, and nobody else, until it lets go. */
  hold(wait: Wait): Outcome {
    if (this.settled || this.#at < 0) return 'gone'
    if (this.#held !== undefined) return 'busy'
    const outcome = this.core.claims.hold(this.#at, this.#word)
    if (outcome === 'won') this.#held = wait
    return outcome
  }
  letGo(wait: Wait): void {
    if (this.#held !== wait) return
    this.#held = undefined
    this.core.claims.letGo(this.#at, this.#word)
    for (const again of this.#postponed.splice(0)) again()
  }

  /** A channel has chosen one of its waiters. */
  win(wait: Wait, result: Received | undefined): void {
    if (wait.sends && !spoiled(wait.value)) surrender(wait.value)
    const name = this.#names[wait.index]!
    this.#end(result === undefined ? { case: name } : { case: name, value: result.value, done: result.done })
  }

  /** It was chosen, to fail. */
  lose(error: unknown): void {
    if (!this.#close()) return
    this.#reject(error)
  }
  /** The home of one of its channels has ended with its thread. */
  lostHome(thread: number, error: Error): void {
    this.#chosenBy(() => this.lose(error), thread)
  }
  /** A thread has ended that may have chosen it, or been about to: nobody else would tell. */
  lostChooser(thread: number, error: Error): void {
    if (this.#at >= 0 && thread < FIRST_FAR && this.core.claims.isBy(thread, this.#at, this.#word))
      this.lostHome(thread, error)
  }
  /** Its owner's life is over. */
  abandon(error: Error): void {
    this.#given?.catch(() => {}) // nobody may be left to hear of it
    this.lose(error)
  }

  #end(won: object): void {
    if (this.#close()) this.#resolve(won)
  }

  #close(): boolean {
    if (this.#timers.length > 0) for (const timer of this.#timers) if (timer.slot >= 0) this.core.timers.clear(timer)
    for (const leave of this.#leave.splice(0)) leave()
    const open = this.listed?.remove(this) === true
    this.settled = true
    for (const wait of this.#waits) wait.withdraw()
    if (this.#at >= 0 && open) this.core.claims.close(this.#at)
    return open
  }
}

function aborted(signal: AbortSignal): Aborted {
  return new Aborted('select: its signal was aborted', { cause: signal.reason })
}
