// Finds runs that wait for each other: as parent and child, or for permits that the others hold. A run that has only
// such waits searches the store before it leaves memory, and wakes no other.
//
// Invariant: a run is reported only if it waits for itself, and nothing that it waits for, however indirectly, can go on.
import { perThread } from '../../hosting/per-thread.ts'
import type { KeyData } from '../../persistent/key-data.ts'
import { readRows } from '../../persistent/state/row-reader.ts'
import type { StoreClient } from '../../store/client.ts'
import type { RowQuery } from '../../store/contract.ts'
import { idOf } from '../../store/names.ts'
import { ENTRY_PREFIX, entryRow, type JournalEntry } from '../journal/journal.ts'
import {
  effectiveSettings,
  isLimiterKey,
  type LimiterState,
  limitNameOf,
  type Waiter,
} from '../limits/limiter-protocol.ts'
import { holderRows } from '../limits/limiter-queue.ts'
import type { RunState } from '../run-state.ts'
import type { RunKey } from '../status.ts'

const PAGE_ENTRIES = 100
/** How many links of a cycle its description names. */
const MAX_NAMED_LINKS = 4
/** How many searches of a thread may wait for each other. A run that finds no room stays, and asks again. */
const MAX_WAITING_SEARCHES = 1_000

/** A run or limiter that is waited for. With a `ticket`, the run holds that permit, or the limiter is to grant it. */
interface Wait extends RunKey {
  readonly ticket?: string
}
/** What a key waits for. Undefined stands for anything that needs no other run, such as a step or a timer. */
type Waits = AsyncIterator<Wait | undefined, void>

const searches = perThread((): { last: Promise<unknown>; count: number } => ({ last: Promise.resolve(), count: 0 }))

const waitsForOthers = ({ status, steps }: RunState): boolean =>
  status === 'running' && steps.length > 0 && steps.every(step => step.kind === 'child' || step.status === 'queued')

/** True if the run waits only for children and permits, while others may wait for it. */
export const mayBeDeadlocked = (state: RunState): boolean =>
  waitsForOthers(state) && (state.permit !== undefined || (state.watchers?.length ?? 0) > 0)

/**
 * Calls `onFound` with a description if the run is part of a deadlock. The searches of a thread take turns, so that they
 * put little load on the store, and each sees what the one before has resolved. Returns undefined if too many wait.
 */
export function searchDeadlock(run: KeyData, onFound: (why: string) => Promise<void>): Promise<unknown> | undefined {
  const { store, scope } = run.thread
  const queue = searches(scope)
  if (queue.count >= MAX_WAITING_SEARCHES) return undefined
  queue.count++
  const search = async (): Promise<void> => {
    // the reads are no snapshot, so a second search confirms the first
    const cycle = (await new Search(store).cycleOf(run)) && (await new Search(store).cycleOf(run))
    if (cycle !== undefined) await onFound(describeCycle(cycle))
  }
  const leave = (): number => queue.count--
  return (queue.last = queue.last.then(search).then(leave, leave))
}

class Search {
  readonly #store: StoreClient
  /** For each key that was visited: the tickets that the run holds, or that the limiter has granted. */
  readonly #tickets = new Map<string, ReadonlySet<string | undefined>>()

  constructor(store: StoreClient) {
    this.#store = store
  }

  /** Returns the keys through which the run waits for itself. It ends at the first key that can go on. */
  async cycleOf(run: RunKey): Promise<RunKey[] | undefined> {
    const path = [{ key: run, waits: await this.#visit(run) }]
    let cycle: RunKey[] | undefined
    while (path.length > 0) {
      const { done, value: wait } = await path.at(-1)!.waits.next()
      if (done) path.pop()
      else if (wait === undefined) return undefined
      else {
        if (idOf(wait) === idOf(run)) cycle ??= path.slice(1).map(({ key }) => key)
        if (!this.#tickets.has(idOf(wait))) path.push({ key: wait, waits: await this.#visit(wait) })
        // a grant or a release is on its way, or the permit is that of a step
        const isHeld = this.#tickets.get(idOf(wait))!.has(wait.ticket)
        if (wait.ticket !== undefined && isHeld === isLimiterKey(wait.key)) return undefined
      }
    }
    return cycle
  }

  async #visit({ group, key }: RunKey): Promise<Waits> {
    const stored = await this.#store.retrying(() => this.#store.peek({ group, key }))
    const state = JSON.parse(stored?.state ?? '{}') as RunState
    const { limiter, permit } = state
    const holders = limiter && [
      ...limiter.holders,
      ...(await this.#read<Waiter>({ group, key, ...holderRows(limiter) })),
    ]
    this.#tickets.set(idOf({ group, key }), new Set(holders?.map(({ ticket }) => ticket) ?? [permit?.ticket]))
    return holders === undefined ? this.#waitsOfRun({ group, key }, state) : waitsOfLimiter(limiter!, holders)
  }

  async *#waitsOfRun(run: RunKey, state: RunState): Waits {
    if (state.status === 'queued') return yield { ...state.permit!.limiter, ticket: state.permit!.ticket }
    if (!waitsForOthers(state) || state.isBusy) return yield undefined
    // the open entries are mostly the last
    for (let before: string | undefined, isFull = true; isFull;) {
      const query = { ...run, prefix: ENTRY_PREFIX, before, reverse: true, limit: PAGE_ENTRIES }
      const entries = await this.#read<JournalEntry>(query)
      for (const { order, child, permit } of entries)
        if (order === undefined) yield child ?? (permit && { ...permit.limiter, ticket: permit.ticket })
      isFull = entries.length === PAGE_ENTRIES
      if (isFull) before = entryRow(entries.at(-1)!.index)
    }
  }

  async #read<T>(query: RowQuery): Promise<T[]> {
    const rows = await readRows(page => this.#store.retrying(() => this.#store.rows(page)), query)
    return rows.map(([, text]) => JSON.parse(text) as T)
  }
}

async function* waitsOfLimiter(limiter: LimiterState, holders: readonly Waiter[]): Waits {
  const { concurrency = Infinity } = effectiveSettings(limiter)
  // the latest holder is the most likely to be at work
  yield* holders.length < concurrency ? [undefined] : holders.toReversed()
}

function describeCycle(cycle: readonly RunKey[]): string {
  const links = cycle
    .slice(0, MAX_NAMED_LINKS)
    .map(({ group, key }) => (isLimiterKey(key) ? `the limit '${limitNameOf(key)}'` : `${group}/${key}`))
  if (cycle.length > MAX_NAMED_LINKS) links.push(`${cycle.length - MAX_NAMED_LINKS} more`)
  const advice = cycle.some(({ key }) => isLimiterKey(key))
    ? 'give what it waits for a limit of another name'
    : 'cancel one of these runs'
  return `deadlock: it waits for ${[...links, 'this run'].join(', which waits for ')}; ${advice}`
}
