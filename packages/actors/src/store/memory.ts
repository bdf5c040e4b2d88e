// An in-memory store for simulations. All nodes share one, and each reaches it through its own `FaultyStore`. Queries
// scan all keys, so it is not meant for millions of them.
//
// Invariants:
// - The store has no clock and no randomness, so a seed replays a run.
// - A call takes effect before it returns its promise.
import { applyBatch } from './batches.ts'
import { rejectionOf } from './checks.ts'
import {
  type ActorKey,
  type StoreBatch,
  type BatchResult,
  type GroupStatistics,
  type KeyCount,
  type KeyQuery,
  type ListedKey,
  type ListedMessage,
  type MessageId,
  type MessageQuery,
  type Page,
  type Row,
  type RowQuery,
  type StateStore,
  type StoredState,
  type StoreInfo,
  MAX_WAKE_LEAD_MS,
  WAKE_AGAIN_MS,
  WRITER_RETENTION_MS,
} from './contract.ts'
import { StoreUnavailable } from './errors.ts'
import { MemoryIndex, needsRepair } from './memory-index.ts'
import { MemoryProcesses } from './memory-processes.ts'
import { byName, type KeyRecords, MemoryTables, storedMessage } from './memory-tables.ts'
import { checkQuery, compareKeys, compareNames } from './names.ts'
import { pageOf, rangeOf, sweptKeys } from './pages.ts'

export class MemoryStore implements StateStore {
  readonly info: StoreInfo
  readonly index: MemoryIndex = new MemoryIndex(() => this.#open())
  readonly processes: MemoryProcesses = new MemoryProcesses(() => this.#open())
  #tables = new MemoryTables()
  #isClosed = false

  constructor({ id = 'memory', lanes = 2 }: { id?: string; lanes?: number } = {}) {
    this.info = { id, kind: 'memory', location: 'memory', lanes }
  }

  /** Takes a backup, and returns a function that restores it, which discards all later commits. */
  backup(): () => void {
    const saved = this.#tables.copy()
    return () => void (this.#tables = saved.copy())
  }

  /** The earliest time at which `sweep` returns a key, or Infinity. Sweeps also start the repair of an index. */
  get nextWake(): number {
    if (this.#tables.indexes.values().some(needsRepair)) return 0
    let next = Infinity
    for (const { messages } of this.#tables.keys.values()) {
      for (const { wake } of messages.values()) next = Math.min(next, wake)
    }
    return next
  }

  async exchange(batch: StoreBatch): Promise<BatchResult> {
    const tables = this.#open()
    const reason = rejectionOf(batch.operations)
    return reason === undefined ? applyBatch(tables, batch) : { kind: 'rejected', reason }
  }

  async sweep(groups: readonly string[], now: number, limit: number): Promise<Page<ActorKey>> {
    const byGroup = groups.map(group => {
      const due = this.#keysOf(group)
        .flatMap(records => Array.from(records.messages.values(), message => ({ records, message })))
        .filter(
          ({ message: { wake, ready } }) =>
            wake <= now || (wake > now + MAX_WAKE_LEAD_MS && (ready <= now || wake < ready)),
        )
        .toSorted((a, b) => a.message.wake - b.message.wake)
        .slice(0, limit)
      for (const { records, message } of due)
        records.messages.set(message.name, { ...message, wake: now + WAKE_AGAIN_MS })
      return due.map(({ records }) => records)
    })
    return sweptKeys(byGroup, limit)
  }

  async expire(now: number, limit: number): Promise<number> {
    const tables = this.#open()
    let [receipts, keys, writers] = [0, 0, 0]
    for (const records of tables.keys.values()) {
      for (const { name, expires } of records.receipts.values()) {
        if (expires <= now && receipts < limit) receipts += Number(records.receipts.delete(name))
      }
      if (records.actor?.state === null && records.actor.expires <= now && keys < limit) {
        records.actor = undefined
        keys++
      }
      tables.dropIfEmpty(records)
    }
    for (const [id, { seen }] of tables.writers) {
      if (seen <= now - WRITER_RETENTION_MS && writers < limit) writers += Number(tables.writers.delete(id))
    }
    return receipts + keys + writers
  }

  async rows(query: RowQuery): Promise<Page<Row>> {
    const { from, to } = rangeOf(query)
    const rows = [...(this.#find(query)?.rows ?? [])]
      .filter(([name]) => compareNames(name, from) >= 0 && (to === undefined || compareNames(name, to) < 0))
      .toSorted(([a], [b]) => (query.reverse ? compareNames(b, a) : compareNames(a, b)))
    return pageOf(rows, query.limit, ([, value]) => value.length)
  }

  async keys({ group, status, after, limit }: KeyQuery): Promise<Page<ListedKey>> {
    checkQuery([status, after])
    const keys = this.#keysOf(group)
      .flatMap(({ key, actor }) =>
        actor?.state ? [{ key, version: actor.state.version, status: actor.state.status }] : [],
      )
      .filter(listed => status === undefined || listed.status === status)
      .filter(({ key }) => after === undefined || compareNames(key, after) > 0)
      .toSorted((a, b) => compareNames(a.key, b.key))
    return pageOf(keys, limit)
  }

  async peek(key: ActorKey): Promise<StoredState | null> {
    const actor = this.#find(key)?.actor
    return actor?.state ? { ...actor.state, epoch: actor.epoch } : null
  }

  async groups(): Promise<string[]> {
    return [...new Set((await this.counts()).map(({ group }) => group))]
  }

  async counts(onlyGroup?: string): Promise<KeyCount[]> {
    const counts = new Map<string, KeyCount>()
    for (const { group, actor } of this.#keysOf(onlyGroup)) {
      if (!actor?.state) continue
      const { status } = actor.state
      const id = status === null ? group : `${group}\0${status}`
      counts.set(id, { group, status, count: (counts.get(id)?.count ?? 0) + 1 })
    }
    return [...counts].toSorted(([a], [b]) => compareNames(a, b)).map(([, count]) => count)
  }

  async statistics(groups: readonly string[], now: number): Promise<GroupStatistics[]> {
    return groups.map(group => {
      let oldestDue: number | null = null
      let failing = 0
      for (const { due, tries } of this.#keysOf(group).flatMap(({ messages }) => [...messages.values()])) {
        if (tries > 0) failing++
        else if (due <= now) oldestDue = Math.min(due, oldestDue ?? due)
      }
      return { group, oldestDue, failing }
    })
  }

  async messages(query: MessageQuery): Promise<Page<ListedMessage>> {
    const { after, failing, limit } = query
    checkQuery([query.key, after?.group, after?.key, after?.name])
    const order = (a: MessageId, b: MessageId): number => compareKeys(a, b) || byName(a, b)
    const listed = this.#keysOf(query.group)
      .filter(({ key }) => query.key === undefined || key === query.key)
      .flatMap(({ group, key, messages }) =>
        Array.from(messages.values(), record => ({
          group,
          key,
          ...storedMessage(record),
          ready: record.ready,
          error: record.error,
        })),
      )
      .filter(message => (!failing || message.tries > 0) && (after === undefined || order(message, after) > 0))
      .toSorted(order)
    return pageOf(listed, limit, ({ body }) => body.length)
  }

  async retry(id: MessageId, now: number): Promise<boolean> {
    const messages = this.#find(id)?.messages
    const message = messages?.get(id.name)
    if (messages === undefined || !message?.tries) return false
    messages.set(id.name, { ...message, ready: now, wake: now })
    return true
  }

  async discard(id: MessageId, isForced = false): Promise<boolean> {
    const records = this.#find(id)
    const message = records?.messages.get(id.name)
    if (records === undefined || message === undefined || (message.tries === 0 && !isForced)) return false
    records.messages.delete(id.name)
    this.#tables.dropIfEmpty(records)
    return true
  }

  async close(): Promise<void> {
    this.#isClosed = true
  }

  #open(): MemoryTables {
    if (this.#isClosed) throw new StoreUnavailable('the store is closed')
    return this.#tables
  }

  #find(key: ActorKey): KeyRecords | undefined {
    checkQuery(Object.values(key))
    return this.#open().find(key)
  }

  #keysOf(group: string | undefined): KeyRecords[] {
    checkQuery([group])
    return [...this.#open().keys.values()].filter(records => group === undefined || records.group === group)
  }
}
