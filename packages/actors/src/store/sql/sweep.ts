// The sweep of both SQL stores: finds the keys whose messages are due, at a cost that is linear in their number.
//
// Invariants:
// - A message that is taken gets a later `wake`. If it is one of a backlog, it is parked instead, and never written again.
// - All parked messages of a key have one `wake`, before any date. So the index lists their keys with one step for each,
//   and a release that knows no parking takes them as overdue.
// - What is kept in memory only saves work. A full pass, every few seconds, finds whatever lies behind the cursors.
import { createHash } from 'node:crypto'
import { type ActorKey, type Page, WAKE_AGAIN_MS, WAKE_GRACE_MS } from '../contract.ts'
import { idOf } from '../names.ts'
import { rowLimit } from './queries.ts'
import type { WakeChange, WakeEntry, WakeIndex, WakeRange } from './wake-index.ts'
import { WakeRepair } from './wake-repair.ts'

/** The earliest time of a `Date`. A `wake` below it marks a parked message. */
export const EARLIEST_TIME = -8_640_000_000_000_000
/** A key has a backlog if one read finds this many of its messages due. */
const MIN_BACKLOG_MESSAGES = 3
/** The limit of a read, which doubles while more is due: each read passes the dead index entries of its first `wake`. */
const MAX_READ_MESSAGES = 32_768
/** The limit of one group's messages that a sweep writes. It holds their locks meanwhile. */
const MAX_WRITTEN_MESSAGES = 2_048
/** A full pass visits all that an open snapshot keeps of deleted messages. A slow one gets this share of the time. */
const FULL_PASS_SHARE = 1 / 20
const MAX_FULL_PASS_INTERVAL_MS = 60_000

/** The due messages of one key that are read, and not taken yet. */
interface DueKey {
  readonly entries: WakeEntry[]
  readonly isBacklog: boolean
}

class GroupCursor {
  readonly #group: string
  /** The `wake` at which the next read starts. */
  #from = Infinity
  /** The `wake` at which the listing of parked keys goes on. Undefined between full passes. */
  #parkedFrom: number | undefined
  #fullPassAt = -Infinity
  #fullPassIntervalMs = WAKE_AGAIN_MS
  #lastFullPassMs = 0
  /** The limit and the last entry of the latest read, if it has not reached the present. */
  #unfinished: { readonly limit: number; readonly last: WakeEntry } | undefined
  /** The next key comes last. */
  #due: DueKey[] = []

  constructor(group: string) {
    this.#group = group
  }

  get hasMore(): boolean {
    return this.#due.length > 0 || this.#unfinished !== undefined || this.#parkedFrom !== undefined
  }

  /** Returns what to read next. A full pass that fails waits for its next time, so it stops no ordinary sweep. */
  nextRanges(now: number, limit: number): WakeRange[] {
    const group = this.#group
    const needsRead = this.#due.length === 0
    const isFullPass = needsRead && Math.abs(now - this.#fullPassAt) >= this.#fullPassIntervalMs
    const parkedFrom = this.#parkedFrom ?? (isFullPass ? Number.MIN_SAFE_INTEGER : undefined)
    if (isFullPass) this.#fullPassAt = now
    this.#parkedFrom = undefined
    // a message may be committed a little after its time
    this.#from = Math.min(this.#from, this.#unfinished === undefined ? now - WAKE_GRACE_MS : now)

    const ranges: WakeRange[] = parkedFrom === undefined ? [] : [{ group, from: parkedFrom, limit, isParked: true }]
    const next = this.#due.at(-1)
    if (next?.isBacklog) {
      // what becomes due while a backlog is being parked goes first
      const from = Math.max(next.entries.at(-1)![2] + 1, now - WAKE_GRACE_MS)
      ranges.push({ group, from, limit, isParked: false })
    }
    if (!needsRead) return ranges
    const grown = Math.min(MAX_READ_MESSAGES, Math.max(limit, 2 * (this.#unfinished?.limit ?? 0)))
    this.#unfinished &&= { ...this.#unfinished, limit: 0 } // a read that fails may have been too large
    return [...ranges, { group, from: isFullPass ? EARLIEST_TIME : this.#from, limit: grown, isParked: false }]
  }

  receiveParked({ limit }: WakeRange, entries: readonly WakeEntry[]): void {
    if (entries.length >= limit) this.#parkedFrom = entries.at(-1)![2] + 1
  }

  receiveDue({ from, limit }: WakeRange, entries: readonly WakeEntry[], now: number, tookMs: number): void {
    if (this.#due.length > 0) return void this.#due.push(...byKey(entries).filter(({ isBacklog }) => !isBacklog))
    if (from === EARLIEST_TIME) {
      // a single slow pass may have met a stall
      const intervalMs = Math.min(tookMs, this.#lastFullPassMs) / FULL_PASS_SHARE
      this.#fullPassIntervalMs = Math.min(MAX_FULL_PASS_INTERVAL_MS, Math.max(WAKE_AGAIN_MS, intervalMs))
      this.#lastFullPassMs = tookMs
    }
    const last = entries.length >= limit ? entries.at(-1) : undefined
    // a read that ends where the previous one did has only locked messages, and the next one must get past them
    const isStuck = last?.[0] === this.#unfinished?.last[0]
    this.#from = last === undefined ? now - WAKE_GRACE_MS : last[2] + Number(isStuck)
    this.#unfinished = last && { limit, last }
    this.#due = byKey(entries)
  }

  /** Returns the changes that take the messages of up to `limit` keys. Backlogs come last. */
  take(now: number, limit: number): WakeChange[] {
    const changes: WakeChange[] = []
    for (let keys = 0; keys < limit && this.#due.length > 0 && changes.length < MAX_WRITTEN_MESSAGES; keys++) {
      const { entries, isBacklog } = this.#due.at(-1)!
      const newWake = isBacklog ? parkedWake(entries[0]![1]) : now + WAKE_AGAIN_MS
      const taken = entries.splice(0, MAX_WRITTEN_MESSAGES - changes.length)
      for (const entry of taken) changes.push([...entry, this.#group, newWake])
      if (entries.length === 0) this.#due.pop()
    }
    return changes
  }
}

export class Sweep {
  readonly repair: WakeRepair
  readonly #index: WakeIndex
  readonly #cursors = new Map<string, GroupCursor>()
  #running: Promise<unknown> = Promise.resolve()

  constructor(index: WakeIndex) {
    this.#index = index
    this.repair = new WakeRepair(index)
  }

  /** As `StateStore.sweep`. The threads of a node share the cursors, so their calls take turns. */
  next(groups: readonly string[], now: number, limit: number): Promise<Page<ActorKey>> {
    const page = this.#running.then(() => this.#sweep(groups, Math.floor(now), Math.max(1, rowLimit(limit))))
    this.#running = page.catch(() => {})
    return page
  }

  async #sweep(groups: readonly string[], now: number, limit: number): Promise<Page<ActorKey>> {
    for (const group of groups) if (!this.#cursors.has(group)) this.#cursors.set(group, new GroupCursor(group))
    await this.repair.step(groups, now)
    const cursors = groups.map(group => this.#cursors.get(group)!)
    const ranges = cursors.flatMap(cursor => cursor.nextRanges(now, limit))
    const parked = ranges.length === 0 ? [] : await this.#read(ranges, now)
    const changes = cursors.flatMap(cursor => cursor.take(now, limit))
    const taken = changes.length === 0 ? [] : await this.#index.change(changes)
    const unique = new Map([...taken, ...parked].map(key => [idOf(key), key]))
    return { items: [...unique.values()], more: cursors.some(cursor => cursor.hasMore) }
  }

  /** Reads the ranges into their cursors, and returns the parked keys among them. */
  async #read(ranges: readonly WakeRange[], now: number): Promise<ActorKey[]> {
    const startedAt = performance.now()
    const found = await this.#index.read(ranges, now)
    const tookMs = performance.now() - startedAt
    return ranges.flatMap((range, at) => {
      const { group, isParked } = range
      const cursor = this.#cursors.get(group)!
      if (isParked) cursor.receiveParked(range, found[at]!)
      else cursor.receiveDue(range, found[at]!, now, tookMs)
      return isParked ? found[at]!.map(([, key]) => ({ group, key })) : []
    })
  }
}

/** Groups entries by key, in the reverse of the order in which they are taken. */
function byKey(entries: readonly WakeEntry[]): DueKey[] {
  return [...Map.groupBy(entries, ([, key]) => key).values()]
    .map(ofKey => ({ entries: ofKey, isBacklog: ofKey.length >= MIN_BACKLOG_MESSAGES }))
    .toReversed()
    .toSorted((a, b) => Number(b.isBacklog) - Number(a.isBacklog))
}

/** Of two keys with the same 48 bits, one would be listed only when the other's backlog is handled. */
function parkedWake(key: string): number {
  return EARLIEST_TIME - 1 - createHash('sha256').update(key).digest().readUIntBE(0, 6)
}
