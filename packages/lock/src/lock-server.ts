// `lockServer`: the lock table as a behavior. Who waits gets a late reply; leases are one timer, by name.
//
// Handlers are synchronous, and all that they know is in the state, the arguments and the context. So it can be
// replicated. Leases are measured by `ctx.elapsed()`, as the time of day can be set.
// Invariants: each open request has one open reply, its latest; the timer is set for what is due first, or earlier;
// each client with a request is watched. A server that begins anew knows nobody: its tokens begin at the time of day in
// ms × 65,536, above all that an earlier one gave, and it grants nothing until the leases that the earlier one gave are
// over. So does one whose replicated group was recovered from one disk, as it may have forgotten grants.
import { type AnyRef, behavior, type Context, type Ended, type Later, Refusal, type Timer } from '@troupe/actors'
import { recoveredAt } from '@troupe/actors/hosting'
import {
  Busy,
  checkOptions,
  LockCycle,
  LockGivenUp,
  LockMismatch,
  LockReentered,
  LockRequestInvalid,
  LockTableFull,
  StaleToken,
  WaitTimeout,
} from './lock-errors.ts'
import { reportOf, type ServerReport } from './lock-report.ts'
import { type Effect, LockTable, type RefusedBecause, snapshotOf, tableOf, type TableSnapshot } from './lock-table.ts'
import { WatchedClients } from './watched-clients.ts'

/** The init of a lock server: `system.spawn(lockServer, { longest: 30_000 })`. */
export interface LockServerOptions {
  /** The longest lease that it grants, in ms. After a restart it grants nothing for that long. @default 60,000 */
  longest?: number
  /** How many requests it takes, held and waiting together. More are refused with LockTableFull. @default 250,000 */
  most?: number
  /**
   * Set it if an earlier server of the same locks may have ended with its process. The server then grants nothing for
   * `longest` ms, until the old leases are over.
   * @default `false`
   */
  quiet?: boolean
}

/** The last argument of a lock server's `acquire`, which `mutex` and its like fill in. */
export interface AcquireMore {
  /** How many permits the lock has, and how many of them are wanted; 1 and 1. */
  permits?: number
  wants?: number
  /** The same request asked again has the same id; without one it is asked once. */
  id?: string
  /** Whose it is; the actor that asks, where nothing is said. */
  owner?: string
  /** ms after a lapse, or the death of a holder, in which nobody else gets it; 0. */
  delay?: number
}

/** What a lock server answers when it grants a lock. */
export interface Grant {
  /** Greater than all that were granted for this lock before. */
  readonly token: bigint
  /** The token of the first of those who hold it now; of a mutex the same. */
  readonly oldest: bigint
}

interface Open {
  readonly reply: Later<Grant>
  readonly lock: string
  readonly since: number
}
interface State {
  readonly longest: number
  readonly quiet: boolean
  table: LockTable
  /** By the request's id. */
  readonly open: Map<string, Open>
  readonly clients: WatchedClients<AnyRef>
  timer: Timer | undefined
  timerDue: number
  unnamed: number
  /** The recovery from one disk that the table has taken into account. */
  recoveredAt?: number
}
type Server = Context<State, 'gone' | 'lapse'>
type Plain = Omit<State, 'table' | 'clients'> & {
  readonly table: TableSnapshot
  readonly clients: ReturnType<WatchedClients<AnyRef>['snapshot']>
}

/** More tokens than a group can have granted beyond what one of its replicas knows. */
const TOKENS_SKIPPED = 2n ** 32n
const LISTED = 1_000
const LONGEST_NAME = 1_024

function stateOf(options: LockServerOptions): State {
  checkOptions('lock server', options, ['longest', 'most', 'quiet'])
  const { longest = 60_000, most = 250_000, quiet = false } = options
  return {
    longest: aboveZero('longest', longest),
    quiet,
    table: new LockTable({ counter: 0n, most: aboveZero('most', most), quietUntil: 0 }),
    open: new Map(),
    clients: new WatchedClients(),
    timer: undefined,
    timerDue: Infinity,
    unnamed: 0,
  }
}

/** The behavior of a lock server. Spawn one, and pass its ref to `mutex`, `semaphore` and `readWrite`. */
export const lockServer = behavior(import.meta, {
  name: 'lock server',
  state: (options: LockServerOptions = {}): State => stateOf(options),
  snapshot: (state): Plain => ({ ...state, table: snapshotOf(state.table), clients: state.clients.snapshot() }),
  restore: (plain: Plain): State => ({
    ...plain,
    table: tableOf(plain.table),
    clients: WatchedClients.restore(plain.clients),
  }),
  started(ctx, why) {
    if (why === 'moved') return
    const { longest, quiet, table } = ctx.state
    const quietUntil = why === 'spawned' && !quiet ? 0 : ctx.elapsed() + longest
    ctx.state.table = new LockTable({ counter: counterAt(ctx.now()), most: table.most, quietUntil })
  },
  handlers: {
    /**
     * Asks for a lock: the reply comes with the grant. Refused with lock-busy, lock-wait-timeout, lock-reentered,
     * lock-cycle, lock-mismatch, lock-table-full or lock-request-invalid. `wait` and `lease` in ms.
     */
    acquire(ctx, name: string, wait: number, lease: number, more: AcquireMore = {}): Grant | Later<Grant> {
      resetIfRecovered(ctx)
      const { state, sender } = ctx
      const { permits = 1, wants = 1, delay = 0, id = `#${++state.unnamed}`, owner = sender?.id } = more
      checkRequest({ name, wait, lease, permits, wants, delay }, state.longest)
      const now = ctx.elapsed()
      // what is over ends first: of a request that comes again too late the end would be taken for this one's answer
      carryOut(ctx, state.table.expire(now))
      const asked = { id, name, permits, wants, wait, lease, delay, owner, client: sender?.id }
      const answer = carryOut(ctx, state.table.acquire(asked, now), { ...asked, sender })
      if (answer !== undefined) state.open.delete(id)
      if (answer instanceof Refusal) throw answer
      if (answer !== undefined) return answer
      const reply = ctx.later<Grant>()
      state.open.set(id, { reply, lock: name, since: state.open.get(id)?.since ?? now })
      return reply
    },
    /** Makes the lease end `lease` ms from now. False: nobody holds the lock with this token any more. */
    renew(ctx, name: string, token: bigint, lease: number): boolean {
      resetIfRecovered(ctx)
      const { table, longest } = ctx.state
      checkLease(name, lease, longest)
      const { held, effects } = table.renew(name, token, lease, ctx.elapsed())
      carryOut(ctx, effects)
      return held
    },
    /**
     * Gives back. False: nobody holds it with this token any more, as after a first release. Refused with stale-token
     * where somebody else has got it since. With `id`, that request is given up as well, for it may still be under way
     * a second time.
     */
    release(ctx, name: string, token: bigint, id?: string): boolean {
      resetIfRecovered(ctx)
      const { was, effects } = ctx.state.table.release(name, token, id, ctx.elapsed())
      carryOut(ctx, effects)
      if (was !== 'stale') return was === 'held'
      const newest = ctx.state.table.locks.get(name)?.holders.last?.ticket ?? token
      throw new StaleToken({ what: `release of lock '${name}'`, token, newest })
    },
    /** The request is not wanted any more, whether it waits, was granted, or is still to come. */
    giveUp(ctx, id: string): void {
      resetIfRecovered(ctx)
      carryOut(ctx, ctx.state.table.giveUp(id, ctx.elapsed()))
    },
    /** A client has ended. */
    gone(ctx, client: string, _how?: Ended): void {
      resetIfRecovered(ctx)
      ctx.state.clients.gone(client)
      carryOut(ctx, ctx.state.table.gone(client, ctx.elapsed()))
    },
    /** Something may be due. */
    lapse(ctx): void {
      resetIfRecovered(ctx)
      ctx.state.timer = undefined
      carryOut(ctx, ctx.state.table.expire(ctx.elapsed()))
    },
    /** Who holds and who waits, and for how long: of one lock, or of all. */
    inspect(ctx, name?: string): ServerReport {
      resetIfRecovered(ctx)
      const { table } = ctx.state
      carryOut(ctx, table.expire(ctx.elapsed()))
      const named = name === undefined ? table.locksInOrder().take(LISTED) : [table.locks.get(name)]
      const listed = [...named].filter(lock => lock !== undefined).map(lock => reportOf(lock, ctx.elapsed()))
      const waiters = ctx.state.open.size
      return { locks: table.locks.size, holders: table.requests.size - waiters, waiters, listed }
    },
  },
  // what a lock table knows is worth more than a turn that went wrong: arguments are checked before anything is changed
  supervision: { onFault: 'resume' },
})

const counterAt = (now: number): bigint => BigInt(Math.floor(now)) << 16n

/**
 * After a recovery from one disk, the table may lack grants and releases. So it ends all requests, as a waiter's ticket
 * could be below a token that was granted, and goes on like a server that begins again.
 */
function resetIfRecovered(ctx: Server): void {
  const at = recoveredAt(ctx)
  const { state } = ctx
  if (at === undefined || at === state.recoveredAt) return
  state.recoveredAt = at
  const { table, open, longest } = state
  for (const { reply, lock } of open.values()) reply.reject(new LockGivenUp({ lock }))
  open.clear()
  const clients = new Set([...table.requests.values()].flatMap(({ client }) => client ?? []))
  const [skipped, byClock] = [table.counter + TOKENS_SKIPPED, counterAt(at)]
  const quietUntil = Math.max(table.quietUntil, ctx.elapsed() - (ctx.now() - at) + longest)
  state.table = new LockTable({ counter: skipped > byClock ? skipped : byClock, most: table.most, quietUntil })
  carryOut(
    ctx,
    [...clients].map(client => ({ do: 'unwatch', client })),
  )
}

/** Does the effects, in order; gives the answer for the request of this turn, if there is one. */
function carryOut(
  ctx: Server,
  effects: readonly Effect[],
  own?: { id: string; name: string; permits: number; owner: string | undefined; sender: AnyRef | undefined },
): Grant | Refusal | undefined {
  let answer: Grant | Refusal | undefined
  const { open, clients } = ctx.state
  for (const effect of effects) {
    switch (effect.do) {
      case 'grant': {
        const grant: Grant = { token: effect.token, oldest: effect.oldest }
        if (effect.id === own?.id) answer = grant
        else answered(open, effect.id)?.reply.resolve(grant)
        break
      }
      case 'refuse': {
        if (effect.id === own?.id) {
          answer = errorOf(effect.because, own.name, 0, ctx.state, own)
          break
        }
        const waiting = answered(open, effect.id)
        waiting?.reply.reject(errorOf(effect.because, waiting.lock, ctx.elapsed() - waiting.since, ctx.state))
        break
      }
      case 'watch':
        if (own?.sender !== undefined && clients.wants(effect.client, own.sender))
          ctx.watch(own.sender, 'gone', effect.client)
        break
      case 'unwatch': {
        const forgotten = clients.rests(effect.client)
        if (forgotten !== undefined) ctx.unwatch(forgotten)
        break
      }
      default:
        return effect satisfies never
    }
  }
  arm(ctx)
  return answer
}

function answered(open: Map<string, Open>, id: string): Open | undefined {
  const found = open.get(id)
  open.delete(id)
  return found
}

function errorOf(
  because: RefusedBecause,
  lock: string,
  waited: number,
  { table }: State,
  own?: { permits: number; owner: string | undefined },
): Refusal {
  switch (because.why) {
    case 'busy':
      return new Busy({ lock })
    case 'timeout':
      return new WaitTimeout({ lock, waited })
    case 'given-up':
      return new LockGivenUp({ lock })
    case 'full':
      return new LockTableFull({ lock, most: table.most })
    case 'mismatch':
      return new LockMismatch({ lock, asked: own?.permits ?? 1, permits: because.permits })
    case 'cycle':
      return because.path.length === 1
        ? new LockReentered({ lock, owner: because.path[0]!.owner })
        : new LockCycle({ lock, path: because.path })
    default:
      return because satisfies never
  }
}

/**
 * Sees to it that `lapse` is called when something is due. A timer that is too early finds nothing, and is set again.
 */
function arm(ctx: Server): void {
  const { state } = ctx
  const { due } = state.table
  if (due === Infinity || (state.timer !== undefined && state.timerDue <= due)) return
  ctx.cancel(state.timer)
  state.timer = ctx.after(Math.max(0, due - ctx.elapsed()), 'lapse')
  state.timerDue = due
}

interface Checked {
  name: string
  wait: number
  lease: number
  permits: number
  wants: number
  delay: number
}
function checkRequest({ name, wait, lease, permits, wants, delay }: Checked, longest: number): void {
  if (typeof name !== 'string' || name === '' || name.length > LONGEST_NAME)
    throw invalid(`a lock's name must be a string of 1 to ${LONGEST_NAME} characters`)
  if (!(wait >= 0)) throw invalid(`lock '${name}': wait is ${String(wait)}; it must be a number of ms, 0 or more`)
  checkLease(name, lease, longest)
  if (!(Number.isInteger(permits) && permits >= 1 && permits <= 2 ** 30))
    throw invalid(`lock '${name}': permits is ${String(permits)}; it must be a whole number from 1 to 2^30`)
  if (!(Number.isInteger(wants) && wants >= 1 && wants <= permits))
    throw invalid(
      `lock '${name}': a request for ${String(wants)} permits can never be granted, as the lock has ${permits}`,
    )
  if (!(delay >= 0 && delay < Infinity))
    throw invalid(`lock '${name}': delay is ${String(delay)}; it must be a number of ms`)
}
function checkLease(name: string, lease: number, longest: number): void {
  if (!(lease > 0 && lease <= longest)) {
    throw invalid(
      `lock '${name}': lease is ${String(lease)}; it must be above 0, and at most ${longest} ms. A held lock is renewed, so a short lease is enough`,
    )
  }
}
const invalid = (what: string): LockRequestInvalid => new LockRequestInvalid({ what })

function aboveZero(name: string, value: number): number {
  if (!(value > 0)) throw invalid(`lock server: ${name} is ${String(value)}; it must be a number above 0`)
  return value
}
