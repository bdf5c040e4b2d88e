// Runs a limiter (limiter.ts) on a key of a workflow's group: its requests, its messages to runs, and its alarm.
//
// Invariants:
// - A request, the grants that it causes and the rows of the queue are one transaction. An offer leaves after its
//   commit, and is repeated by the key's next actor unless it was confirmed. So a crash neither loses nor doubles a permit.
// - No handler awaits, so many requests share a commit.
import type { Later } from '../../api/behavior.ts'
import { Refusal } from '../../core/errors.ts'
import { withTimeout } from '../../core/timeout.ts'
import { NEVER } from '../../store/contract.ts'
import {
  type Acquire,
  effectiveSettings,
  type Grant,
  isSameSettings,
  type LimiterRequest,
  type LimiterState,
  limitNameOf,
  type LimitSettings,
  newLimiter,
  type OfferFailed,
  type PermitCheck,
  type QueueRequest,
  type Waiter,
} from './limiter-protocol.ts'
import { holderRows, type QueueEntry } from './limiter-queue.ts'
import { Limiter, type LimiterDeps } from './limiter.ts'
import { deployedAt, resolveLimit } from './limits.ts'
import type { QueueStatus } from './queue.ts'
import { PAGE_ROWS, type ReadRows } from './row-window.ts'
import { ALARM, CHECK_PERMIT, GRANTED, LIMIT, LIMIT_DUE, type RunStore } from '../run-store.ts'
import type { RunKey } from '../status.ts'
import { retryLogOf } from '../../core/turns/overload/retry-log.ts'

/** The runs whose turn comes within about this time are loaded ahead. It is well below the time that they stay. */
const PRELOAD_MS = 1_000
/** From this many waiters on, a limiter saves each round trip that it can, as the store may be busy with more. */
const LONG_QUEUE = 100
/** Adders give way this long before a rate frees a permit, so that their latest batch is stored by then. */
const CLEAR_WAY_MS = 40
/** How many requests of a backlog one commit takes. The grants of that moment wait for this commit. */
const INTAKE_REQUESTS = 1_000
/** After this time without an answer, an offer becomes a stored grant. */
const OFFER_DEADLINE_MS = 10_000
const RETRY_DELAY_MS = 1_000
/** Numbers that go back and forth this often probably belong to two limits with one name. */
const MAX_REVERSALS = 3

/** Lets a handler reply later. `withinMs` is how long its caller waits. */
type DeferReply = () => { readonly reply: Later<QueueStatus>; readonly withinMs: number }

export class LimiterHost implements LimiterDeps {
  readonly #store: RunStore
  /** The work between turns: reads of the store, and the changes that follow them. */
  readonly #reads = new Set<Promise<void>>()
  #intake: Promise<void> | undefined
  #limiter: Limiter | undefined
  #openOffers = 0
  #timer: { readonly due: number; readonly cancel: () => void } | undefined
  /** The number of grants in about the last PRELOAD_MS, as of a time. */
  #pace = { grants: 0, at: 0 }
  readonly #preloaded = new WeakSet<QueueEntry>()
  #previousSettings: LimitSettings | undefined
  #reversals = 0

  constructor(store: RunStore) {
    this.#store = store
  }

  get state(): LimiterState {
    return this.#store.state.limiter!
  }
  get deployedAt(): number {
    return deployedAt(this.#store)
  }

  /** Reads the holders of a stored limiter, and goes on where its last actor has stopped. */
  async activate(): Promise<void> {
    const { keyData } = this.#store
    const rows = await keyData.readRows(holderRows(this.state))
    if (keyData.isEnded) return
    const holders = rows.map(([, text]) => keyData.decode(text) as Waiter)
    this.#limiter = new Limiter(this, holders)
    // processes that share a store pass the key to and fro, and each pass would lose the time since the latest start
    if (!keyData.isShared) this.#limiter.adoptClock(this.#store.clocked.clock, keyData.now())
    if (this.state.hasOffers) for (const holder of holders) this.offer(holder)
    this.#advance()
  }

  /** Lets the next node load the limiter at once, as its code may have other numbers. */
  stop(): void {
    const { keyData } = this.#store
    const { phase } = keyData.core
    this.#timer?.cancel()
    if (!phase.startsBackgroundWork && this.#limiter?.queue.hasWaiters)
      keyData.transact(() => this.#setAlarm(keyData.now()))
  }

  handle(
    request: LimiterRequest | QueueRequest | OfferFailed,
    defer: DeferReply,
  ): QueueStatus | Later<QueueStatus> | RunKey | void {
    if (request.kind === 'locate') return this.#locateRunLimit()
    const { isBehind, isOvertaken } = this.#store.keyData.inbox
    if (isBehind && this.#intake === undefined) void this.#takeBacklog()
    if (request.kind === 'control') this.#control(request.change)
    else if (request.kind !== 'status') return this.#apply([request])
    return isOvertaken || this.#reads.size > 0 ? this.#completeStatus(defer) : this.#status()
  }

  #apply(requests: readonly (LimiterRequest | OfferFailed)[]): void {
    const { keyData, clocked } = this.#store
    const limiter = this.#open()
    for (const request of requests) {
      if (request.kind === 'acquire' && !request.isStale) this.#warnOfCollision(request)
      if (request.kind === 'offerFailed') limiter.offerFailed(request.waiter)
      else limiter.apply(request, this.#store.now(), !keyData.isShared && request.clock === clocked.clock)
    }
    this.#advance()
  }

  /** Takes the stored requests in bulk. An inbox handles 100 for each round trip, and callers add several times as many. */
  #takeBacklog(): Promise<void> {
    const { inbox } = this.#store.keyData
    const apply = (calls: (readonly unknown[])[]): void => this.#apply(calls.map(([one]) => one as LimiterRequest))
    const previous = this.#intake
    const intake = this.#betweenTurns(async () => {
      await previous
      while (await inbox.takeTells(LIMIT, INTAKE_REQUESTS, apply));
      if (this.#intake === intake) this.#intake = undefined
    })
    return (this.#intake = intake)
  }

  onDue(): void {
    const store = this.#store
    if (store.now() >= this.#open().obsoleteAt) {
      this.#limiter = undefined
      return store.keyData.forget()
    }
    delete store.state.dueAt
    this.state.hasOffers = this.#openOffers > 0
    this.#advance()
  }

  // ── what the limiter does ─────────────────────────────────────────────────────────────────────────────────────

  grant(waiter: Waiter): void {
    this.#store.tell(waiter, GRANTED, this.#grantFor(waiter))
    // a busy store serves a run that is asked before those that only have stored messages
    if (this.#store.keyData.inbox.isOvertaken) this.#ask(waiter, { ...this.#ticketOf(waiter), purpose: 'preload' })
  }

  offer(waiter: Waiter): void {
    this.#openOffers++
    this.#ask(waiter, { ...this.#grantFor(waiter), purpose: 'offer' }, outcome => {
      if (outcome === 'taken') this.#openOffers--
      else
        this.#endOffer(
          outcome === 'released' ? { kind: 'release', ticket: waiter.ticket } : { kind: 'offerFailed', waiter },
        )
    })
  }

  check(holder: Waiter): void {
    this.#store.tell(holder, CHECK_PERMIT, this.#ticketOf(holder))
  }

  review(waiter: Waiter): void {
    this.#store.tell(waiter, CHECK_PERMIT, { ...this.#grantFor(waiter), purpose: 'review' } satisfies PermitCheck)
  }

  setRow(name: string, entry: QueueEntry | null): void {
    this.#store.keyData.setRow(name, entry && JSON.stringify(entry))
  }

  readerOf(prefix: string): ReadRows<QueueEntry> {
    return (after, limit, onRows) =>
      void this.#betweenTurns(async () => {
        const rows = await this.#store.keyData.readRows({ prefix, after, limit })
        onRows(rows.map(([name, text]) => [name, JSON.parse(text) as QueueEntry]))
        this.#transact(() => this.#advance())
      })
  }

  readRow(name: string, onRow: (entry: QueueEntry | null) => void): void {
    void this.#betweenTurns(async () => {
      const text = await this.#store.keyData.readRow(name)
      this.#transact(() => {
        onRow(JSON.parse(text ?? 'null') as QueueEntry | null)
        this.#advance()
      })
    })
  }

  #betweenTurns(work: () => Promise<void>): Promise<void> {
    const { keyData } = this.#store
    keyData.openReads++
    const done = work()
      .catch(() => keyData.lose('its queue cannot be read'))
      .finally(() => {
        keyData.openReads--
        this.#reads.delete(done)
      })
    this.#reads.add(done)
    return done
  }

  #open(): Limiter {
    const store = this.#store
    store.state.limiter ??= { ...newLimiter(Math.max(this.deployedAt, store.now())), ...store.clocked }
    return (this.#limiter ??= new Limiter(this, []))
  }

  #advance(): void {
    const { keyData } = this.#store
    const now = this.#store.now()
    const granted = this.#limiter!.advance(now)
    if (granted > 0) {
      keyData.hurry()
      this.#preload(granted, now)
    }
    // behind so many waiters, it does not matter whether a report comes before or after the latest requests
    keyData.inbox.isOvertaken = this.#limiter!.queue.waiting >= LONG_QUEUE
    const due = this.#limiter!.nextDue(now)
    this.#setAlarm(due)
    if (keyData.inbox.isOvertaken && due < (this.#timer?.due ?? Infinity)) this.#setTimer(due, now)
  }

  /** Grants at `due` without the alarm, which needs a read of the store first. */
  #setTimer(due: number, now: number): void {
    const { keyData } = this.#store
    this.#timer?.cancel()
    // a first timer makes adders give way, and its `advance` sets the second
    const leadMs = due - now > CLEAR_WAY_MS ? CLEAR_WAY_MS : 0
    const cancel = keyData.core.later(Math.max(1, due - now - leadMs), () => {
      this.#timer = undefined
      if (due === this.#limiter?.rateFreeAt) keyData.thread.gate.noteHurry()
      if (!keyData.isShared && keyData.core.phase.startsBackgroundWork) this.#transact(() => this.#advance())
    })
    this.#timer = { due, cancel }
  }

  /** Loads the runs that are next, so that no permit lies idle while its run is read from the store. */
  #preload(granted: number, now: number): void {
    const recent = this.#pace.grants * Math.exp(-Math.abs(now - this.#pace.at) / PRELOAD_MS)
    this.#pace = { grants: recent + granted, at: now }
    const near = this.#limiter!.queue.upcoming.slice(0, Math.min(PAGE_ROWS, recent))
    const from = near.findLastIndex(([, waiter]) => this.#preloaded.has(waiter)) + 1
    for (const [, waiter] of near.slice(from)) {
      this.#preloaded.add(waiter)
      this.#ask(waiter, { ...this.#ticketOf(waiter), purpose: 'preload' })
    }
  }

  /** Never postpones the reminder, because one that comes too early costs less than a write for each request. */
  #setAlarm(at: number): void {
    const { state, keyData } = this.#store
    if (at >= (state.dueAt ?? NEVER)) return
    state.dueAt = Math.ceil(at)
    keyData.setReminder(ALARM, { method: LIMIT_DUE, due: state.dueAt })
  }

  #ticketOf({ ticket }: Waiter): Grant {
    const { group, key } = this.#store.keyData
    return { limiter: { group, key }, ticket }
  }

  #grantFor(waiter: Waiter): Grant {
    const { settings, setAt = 0 } = this.state
    return { ...this.#ticketOf(waiter), settings, setAt, hasRate: effectiveSettings(this.state).rate !== undefined }
  }

  /** Asks a run once the open transaction is stored, unless the system closes. `then` gets the reply or the error. */
  #ask({ group, key }: RunKey, check: PermitCheck, then: (outcome: unknown) => void = () => {}): void {
    const { keyData } = this.#store
    keyData.afterCommit(error => {
      if (error !== undefined || keyData.core.phase.isStopping) return
      const run = keyData.refTo(group, key).with({ deadline: OFFER_DEADLINE_MS })
      run.askUnknown(CHECK_PERMIT, [check]).then(then, then)
    })
  }

  /** Beside other processes, the answer to an offer needs the key's lock, and so a turn. The offer is open until then. */
  #endOffer(request: LimiterRequest | OfferFailed): void {
    const { keyData } = this.#store
    if (!keyData.isShared) {
      this.#openOffers--
      return this.#transact(() => this.#apply([request]))
    }
    if (keyData.isEnded || keyData.core.phase.isStopping) return
    const [retries, task] = [retryLogOf(keyData.core), `update a limit of '${keyData.group}'`]
    keyData
      .refTo(keyData.group, keyData.key)
      .askUnknown(LIMIT, [request])
      .then(
        () => {
          this.#openOffers--
          retries.succeeded(task, keyData.key)
        },
        (error: unknown) => {
          retries.failed(task, error, keyData.key)
          keyData.core.later(RETRY_DELAY_MS, () => this.#endOffer(request))
        },
      )
  }

  /** Makes a change between two turns, unless the limiter has ended here. */
  #transact(change: () => void): void {
    const { keyData, state } = this.#store
    if (!keyData.isEnded && state.limiter !== undefined) keyData.transact(change)
  }

  // ── operators ─────────────────────────────────────────────────────────────────────────────────────────────────

  #locateRunLimit(): RunKey {
    const { name, limit } = this.#store.definition
    if (limit !== undefined)
      return resolveLimit(typeof limit === 'function' ? {} : limit, this.#store.keyData.group, name).limiter
    const message = `the workflow '${name}' has no limit; give it one, or pass the name of a step's limit to queueOf`
    throw new Refusal('no-limit', undefined, { message })
  }

  #control(change: Partial<LimiterState>): void {
    const { definition, keyData } = this.#store
    const { name, limit } = definition
    const limitName = limitNameOf(keyData.key)
    const isDeclared = typeof limit === 'object' && (limit.name ?? name) === limitName
    if (this.#limiter === undefined && !isDeclared && (change.isPaused || change.override))
      keyData.log(
        'warn',
        `no run or step has used the limit '${limitName}' lately; the change applies to those that will`,
      )
    this.#open()
    Object.assign(this.state, change)
    this.#advance()
  }

  /** Replies once the stored requests are counted, or when half of the caller's time is over. */
  #completeStatus(defer: DeferReply): Later<QueueStatus> {
    const { reply, withinMs } = defer()
    const counted = this.#takeBacklog().then(() => Promise.all(this.#reads))
    void withTimeout(this.#store.keyData.core, withinMs / 2, counted).then(() => reply.resolve(this.#status()))
    return reply
  }

  #status(): QueueStatus {
    const { keyData, state } = this.#store
    const { limiter = newLimiter(0) } = state
    return {
      name: limitNameOf(keyData.key),
      active: this.#limiter?.active ?? 0,
      waiting: this.#limiter?.queue.waiting ?? 0,
      ...effectiveSettings(limiter),
      isPaused: limiter.isPaused === true,
      ...((limiter.heldUntil ?? 0) > keyData.now() && { heldUntil: limiter.heldUntil! }),
      isOverridden: Boolean(limiter.override),
    }
  }

  #warnOfCollision({ settings }: Acquire): void {
    const current = this.state.settings
    if (isSameSettings(settings, current)) return
    if (isSameSettings(settings, this.#previousSettings) && ++this.#reversals === MAX_REVERSALS) {
      const both = `${JSON.stringify(current)} and ${JSON.stringify(settings)}`
      const advice = 'unless a deployment is under way, give each limit its own name'
      this.#store.keyData.log('warn', `its requests alternate between ${both}; ${advice}`)
    }
    this.#previousSettings = current
  }
}
