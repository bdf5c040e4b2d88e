// The reads and writes of batches and sweeps, as SQLite statements.
//
// Invariants:
// - The caller holds a transaction.
// - A commit writes nothing before its epoch has matched that of its key's row.
// - A key has `expires` exactly when it has no state.
import { statSync } from 'node:fs'
import { dirname } from 'node:path'
import { FENCED, type Tables, type WriterRecord } from '../../batches.ts'
import {
  type ActorKey,
  type Commit,
  EMPTY_KEY_RETENTION_MS,
  type JsonText,
  type MessageChange,
  type MessageKind,
  type Receipt,
  type StoredMessage,
  type StoredState,
  NEVER,
  NUMBERS_PER_MS,
  SMALL_COUNTER_LIMIT,
  WAKE_GRACE_MS,
} from '../../contract.ts'
import { messageName, storedError } from '../../names.ts'
import type { SqliteFile } from './file.ts'
import { indexCommit } from './indexes.ts'
import { EARLIEST_TIME } from '../sweep.ts'
import type { FutureEntry, WakeChange, WakeEntry, WakeRange } from '../wake-index.ts'

const KEY = 'grp = ? and key = ?'
const OWNED = `${KEY} and epoch = ?`
const NAMED = `${KEY} and name = ?`
const DRAW_NUMBER = `update store set counter = max(counter + 1, iif(counter between 1 and ${SMALL_COUNTER_LIMIT}
  and (coalesce(origin, '') not like 'at %' or origin like ? or ? like origin), 0, ?)), origin = ?`

/**
 * Identifies a file by its inode and, as a copy may reuse that, by its creation time. An unknown time is a wildcard of
 * `like`, which matches what another system or an earlier release has stored.
 */
function placeOf(path: string): string {
  const [file, folder] = [statSync(path, { bigint: true }), statSync(dirname(path), { bigint: true })]
  // Without statx, Node.js gives the time of the last change instead. The two are equal in a new file, too.
  const hasBirthtime = [file, folder].some(({ birthtimeNs, ctimeNs }) => birthtimeNs !== ctimeNs)
  return `at ${file.ino} ${hasBirthtime ? file.birthtimeNs : '%'}`
}

export class SqliteTables implements Tables {
  readonly #file: SqliteFile
  /** A clock that is centuries ahead must leave the numbers safe integers. */
  readonly #lowestNumber = Math.min(Date.now() * NUMBERS_PER_MS, NEVER)
  /** Differs in a copy of the file. */
  readonly #place: string

  constructor(file: SqliteFile) {
    this.#file = file
    this.#place = placeOf(file.path)
  }

  roleOf(node: string): string | undefined {
    return this.#file.get<{ role: string }>('select role from node where id = ?', node)?.role
  }

  writer(id: string): WriterRecord | undefined {
    type Stored = { batch: number; seen: number; verdicts: string }
    const found = this.#file.get<Stored>('select batch, seen, verdicts from writer where id = ?', id)
    return found && { batch: found.batch, seen: found.seen, verdicts: JSON.parse(found.verdicts) as number[] }
  }

  record(id: string, { batch, seen, verdicts }: WriterRecord): void {
    this.#file.run('insert or replace into writer values (?, ?, ?, ?)', id, batch, seen, JSON.stringify(verdicts))
  }

  claim(key: ActorKey, now: number): number {
    if (this.epoch(key) === undefined) return 0
    this.#keepEmptyKey(key, now)
    return this.renewEpoch([key])
  }

  commit(commit: Commit, now: number): number {
    const epoch = commit.epoch === 0 ? this.#create(commit, now) : this.#update(commit, now)
    if (epoch === FENCED) return FENCED
    const { group, key, forget, rows, receipts, messages, tells, events } = commit
    const file = this.#file
    if (forget) {
      file.run(`delete from entry where ${KEY}`, group, key)
      file.run(`delete from message where ${KEY} and kind = 'reminder'`, group, key)
    }
    for (const [name, value] of rows ?? []) {
      if (value === null) file.run(`delete from entry where ${NAMED}`, group, key, name)
      else file.run('insert or replace into entry values (?, ?, ?, ?)', group, key, name, value)
    }
    for (const { name, expires, value } of receipts ?? []) {
      file.run('insert or replace into receipt values (?, ?, ?, ?, ?)', group, key, name, expires, value)
    }
    for (const change of messages ?? []) this.#changeMessage(commit, change)
    for (const tell of tells ?? []) this.#append(tell, 'tell', tell.body, now)
    for (const body of events ?? []) this.#append(commit, 'event', body, now)
    indexCommit(file, commit)
    return epoch
  }

  epoch({ group, key }: ActorKey): number | undefined {
    return this.#file.get<{ epoch: number }>(`select epoch from actor where ${KEY}`, group, key)?.epoch
  }

  renewEpoch(keys: readonly ActorKey[]): number {
    const epoch = this.#nextNumber()
    for (const { group, key } of keys) this.#file.run(`update actor set epoch = ? where ${KEY}`, epoch, group, key)
    return epoch
  }

  state({ group, key }: ActorKey): Omit<StoredState, 'epoch'> | null {
    return (
      this.#file.get(`select state, version, status from actor where ${KEY} and state is not null`, group, key) ?? null
    )
  }

  readyMessages({ group, key }: ActorKey, kind: MessageKind, now: number): Iterable<StoredMessage> {
    const select = `select kind, name, body, due, rule, tries from message where ${KEY} and kind = ? and ready <= ?`
    return this.#file.each(`${select} order by ready, name`, group, key, kind, now)
  }

  message({ group, key }: ActorKey, name: string): StoredMessage | undefined {
    const select = `select kind, name, body, due, rule, tries from message where ${NAMED}`
    const [message] = this.#file.each<StoredMessage>(select, group, key, name)
    return message
  }

  receipts({ group, key }: ActorKey, now: number): Iterable<Receipt> {
    const select = `select name, value, expires from receipt where ${KEY} and expires > ? order by name`
    return this.#file.each(select, group, key, now)
  }

  receipt({ group, key }: ActorKey, name: string, now: number): JsonText | null {
    const select = `select value from receipt where ${NAMED} and expires > ?`
    return this.#file.get<{ value: JsonText }>(select, group, key, name, now)?.value ?? null
  }

  row({ group, key }: ActorKey, name: string): JsonText | null {
    return (
      this.#file.get<{ value: JsonText }>(`select value from entry where ${NAMED}`, group, key, name)?.value ?? null
    )
  }

  readWakes({ group, from, limit, isParked }: WakeRange, now: number): WakeEntry[] {
    type Found = { rowid: number; key: string; wake: number }
    const select = 'select rowid, key, wake from message where grp = ? and wake between ? and ? order by wake limit ?'
    const read = (first: number, last: number, count: number): WakeEntry[] =>
      Array.from(this.#file.each<Found>(select, group, first, last, count), ({ rowid, key, wake }) => [
        rowid,
        key,
        wake,
      ])
    if (!isParked) return read(from, now, limit)
    const entries: WakeEntry[] = []
    for (let next = from; entries.length < limit;) {
      const [entry] = read(next, EARLIEST_TIME - 1, 1)
      if (entry === undefined) break
      entries.push(entry)
      next = entry[2] + 1
    }
    return entries
  }

  readAhead(group: string, from: number, limit: number): FutureEntry[] {
    type Found = { rowid: number; key: string; wake: number; ready: number }
    const select = 'select rowid, key, wake, ready from message where grp = ? and wake >= ? order by wake limit ?'
    const rows = this.#file.each<Found>(select, group, from, limit)
    return Array.from(rows, ({ rowid, key, wake, ready }) => [rowid, key, wake, ready])
  }

  changeWakes(changes: readonly WakeChange[]): ActorKey[] {
    const update = `update message set wake = ? where rowid = ? and ${KEY} and wake = ?`
    return changes.flatMap(([address, key, wake, group, newWake]) =>
      this.#file.run(update, newWake, address, group, key, wake) > 0 ? [{ group, key }] : [],
    )
  }

  #create({ group, key, state, version = 0, status }: Commit, now: number): number {
    const epoch = this.#nextNumber()
    const content =
      state === undefined ? [0, null, now + EMPTY_KEY_RETENTION_MS, null] : [version, status ?? null, null, state]
    const insert = 'insert into actor values (?, ?, ?, ?, ?, ?, ?) on conflict do nothing'
    return this.#file.run(insert, group, key, epoch, ...content) > 0 ? epoch : FENCED
  }

  #update(commit: Commit, now: number): number {
    const { group, key, epoch, forget, state, version = 0, status = null } = commit
    const file = this.#file
    if (state === undefined && !forget) {
      if (file.get(`select 1 from actor where ${OWNED}`, group, key, epoch) === undefined) return FENCED
      this.#keepEmptyKey(commit, now)
      return epoch
    }
    if (state !== undefined) {
      // try without setting `status` first: it rarely changes, and SQLite rewrites the index of every column that is
      // set
      const stateOnly = `update actor set version = ?, state = ? where ${OWNED} and +status is ? and +expires is null`
      if (file.run(stateOnly, version, state, group, key, epoch, status) > 0) return epoch
    }
    const content = state === undefined ? [0, null, now + EMPTY_KEY_RETENTION_MS, null] : [version, status, null, state]
    const update = `update actor set version = ?, status = ?, expires = ?, state = ? where ${OWNED}`
    return file.run(update, ...content, group, key, epoch) > 0 ? epoch : FENCED
  }

  #keepEmptyKey({ group, key }: ActorKey, now: number): void {
    const update = `update actor set expires = ? where ${KEY} and expires is not null`
    this.#file.run(update, now + EMPTY_KEY_RETENTION_MS, group, key)
  }

  #changeMessage({ group, key }: ActorKey, change: MessageChange): void {
    const file = this.#file
    const id = [group, key, change.name]
    switch (change.kind) {
      case 'delete':
        file.run(`delete from message where ${NAMED}`, ...id)
        break
      case 'fail': {
        const { tries, error, retryAt } = change
        const update = `update message set tries = ?, error = ?, ready = ?, wake = ? where ${NAMED}`
        file.run(update, tries, storedError(error), retryAt, retryAt, ...id)
        break
      }
      case 'remind': {
        const { body, due, wake = due, rule = null, keepTime } = change
        if (keepTime && file.run(`update message set body = ? where ${NAMED} and rule is ?`, body, ...id, rule) > 0)
          break
        const insert = `insert or replace into message values (?, ?, ?, 'reminder', ?, ?, ?, 0, ?, null, ?)`
        file.run(insert, ...id, due, due, wake, rule, body)
      }
    }
  }

  #append({ group, key }: ActorKey, kind: MessageKind, body: JsonText, now: number): void {
    const insert = 'insert into message values (?, ?, ?, ?, ?, 0, ?, 0, null, null, ?)'
    this.#file.run(insert, group, key, messageName(this.#nextNumber()), kind, now, now + WAKE_GRACE_MS, body)
  }

  #nextNumber(): number {
    this.#file.run(DRAW_NUMBER, this.#place, this.#place, this.#lowestNumber, this.#place)
    return this.#file.get<{ counter: number }>('select counter from store')!.counter
  }
}
