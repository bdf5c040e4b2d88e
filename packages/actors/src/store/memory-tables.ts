// The tables of the in-memory store, and the writes that a batch makes to them.
//
// Invariants:
// - Records are replaced, never mutated, so a copy of the maps is a snapshot.
// - No write throws, so a batch needs no rollback.
// - A key without any data has no entry.
import { FENCED, type Tables, type WriterRecord } from './batches.ts'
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
  WAKE_GRACE_MS,
} from './contract.ts'
import { indexCommit, type IndexRecords } from './memory-index.ts'
import { compareNames, idOf, messageName, storedError } from './names.ts'

export interface MessageRecord extends StoredMessage {
  readonly ready: number
  readonly wake: number
  readonly error: string | null
}

interface ActorRecord {
  readonly epoch: number
  readonly state: Omit<StoredState, 'epoch'> | null
  /** When cleanup may delete this actor's record. It applies only while the actor has no stored state. */
  readonly expires: number
}

export interface KeyRecords extends ActorKey {
  actor: ActorRecord | undefined
  readonly rows: Map<string, JsonText>
  readonly receipts: Map<string, Receipt>
  readonly messages: Map<string, MessageRecord>
}

export const byName = (a: { name: string }, b: { name: string }): number => compareNames(a.name, b.name)

export class MemoryTables implements Tables {
  readonly keys: Map<string, KeyRecords> = new Map()
  readonly writers: Map<string, WriterRecord> = new Map()
  readonly indexes: Map<string, IndexRecords> = new Map()
  /**
   * The last number drawn from the store-wide counter of fencing tokens (epochs) and ids of stored tells and events.
   */
  #counter = 0

  copy(): MemoryTables {
    const copy = new MemoryTables()
    copy.#counter = this.#counter
    for (const [id, writer] of this.writers) copy.writers.set(id, writer)
    for (const [group, index] of this.indexes) copy.indexes.set(group, { ...index, keys: new Map(index.keys) })
    for (const [id, records] of this.keys) {
      const { rows, receipts, messages } = records
      copy.keys.set(id, { ...records, rows: new Map(rows), receipts: new Map(receipts), messages: new Map(messages) })
    }
    return copy
  }

  find(key: ActorKey): KeyRecords | undefined {
    return this.keys.get(idOf(key))
  }

  dropIfEmpty(records: KeyRecords): void {
    const { actor, rows, receipts, messages } = records
    if (actor === undefined && rows.size + receipts.size + messages.size === 0) this.keys.delete(idOf(records))
  }

  /** Simulated nodes do not find each other through the store, so none has a row. */
  roleOf(_node: string): string | undefined {
    return undefined
  }

  writer(id: string): WriterRecord | undefined {
    return this.writers.get(id)
  }

  record(id: string, record: WriterRecord): void {
    this.writers.set(id, record)
  }

  claim(key: ActorKey, now: number): number {
    const records = this.find(key)
    if (records?.actor === undefined) return 0
    records.actor = { ...records.actor, epoch: ++this.#counter, expires: now + EMPTY_KEY_RETENTION_MS }
    return records.actor.epoch
  }

  commit(commit: Commit, now: number): number {
    if ((this.find(commit)?.actor?.epoch ?? 0) !== commit.epoch) return FENCED
    const records = this.#ensure(commit)
    const { forget, state, version = 0, status = null } = commit
    const previous = forget ? null : (records.actor?.state ?? null)
    records.actor = {
      epoch: commit.epoch === 0 ? ++this.#counter : commit.epoch,
      state: state === undefined ? previous : { state, version, status },
      expires: now + EMPTY_KEY_RETENTION_MS,
    }
    if (forget) {
      records.rows.clear()
      for (const { kind, name } of records.messages.values()) if (kind === 'reminder') records.messages.delete(name)
    }
    for (const [name, value] of commit.rows ?? []) {
      if (value === null) records.rows.delete(name)
      else records.rows.set(name, value)
    }
    for (const { name, value, expires } of commit.receipts ?? []) records.receipts.set(name, { name, value, expires })
    for (const change of commit.messages ?? []) changeMessage(records.messages, change)
    for (const tell of commit.tells ?? []) this.#append(tell, 'tell', tell.body, now)
    for (const body of commit.events ?? []) this.#append(commit, 'event', body, now)
    const index = this.indexes.get(commit.group)
    if (index !== undefined) indexCommit(index, commit)
    return records.actor.epoch
  }

  epoch(key: ActorKey): number | undefined {
    return this.find(key)?.actor?.epoch
  }

  renewEpoch(keys: readonly ActorKey[]): number {
    const epoch = ++this.#counter
    for (const records of keys.map(key => this.find(key)!)) records.actor = { ...records.actor!, epoch }
    return epoch
  }

  state(key: ActorKey): Omit<StoredState, 'epoch'> | null {
    return this.find(key)?.actor?.state ?? null
  }

  readyMessages(key: ActorKey, kind: MessageKind, now: number): StoredMessage[] {
    return [...(this.find(key)?.messages.values() ?? [])]
      .filter(message => message.kind === kind && message.ready <= now)
      .toSorted((a, b) => a.ready - b.ready || byName(a, b))
      .map(storedMessage)
  }

  message(key: ActorKey, name: string): StoredMessage | undefined {
    const record = this.find(key)?.messages.get(name)
    return record && storedMessage(record)
  }

  receipts(key: ActorKey, now: number): Receipt[] {
    return [...(this.find(key)?.receipts.values() ?? [])].filter(({ expires }) => expires > now).toSorted(byName)
  }

  receipt(key: ActorKey, name: string, now: number): JsonText | null {
    const receipt = this.find(key)?.receipts.get(name)
    return receipt !== undefined && receipt.expires > now ? receipt.value : null
  }

  row(key: ActorKey, name: string): JsonText | null {
    return this.find(key)?.rows.get(name) ?? null
  }

  #ensure({ group, key }: ActorKey): KeyRecords {
    let records = this.find({ group, key })
    if (records === undefined) {
      records = { group, key, actor: undefined, rows: new Map(), receipts: new Map(), messages: new Map() }
      this.keys.set(idOf(records), records)
    }
    return records
  }

  #append(to: ActorKey, kind: MessageKind, body: JsonText, now: number): void {
    const name = messageName(++this.#counter)
    const times = { due: now, ready: 0, wake: now + WAKE_GRACE_MS }
    this.#ensure(to).messages.set(name, { kind, name, body, ...times, rule: null, tries: 0, error: null })
  }
}

export function storedMessage({ kind, name, body, due, rule, tries }: MessageRecord): StoredMessage {
  return { kind, name, body, due, rule, tries }
}

function changeMessage(messages: Map<string, MessageRecord>, change: MessageChange): void {
  const { name } = change
  const stored = messages.get(name)
  switch (change.kind) {
    case 'delete':
      messages.delete(name)
      break
    case 'fail': {
      const { tries, error, retryAt } = change
      if (stored) messages.set(name, { ...stored, tries, error: storedError(error), ready: retryAt, wake: retryAt })
      break
    }
    case 'remind': {
      const { body, due, wake = due, rule = null, keepTime } = change
      if (keepTime && stored?.rule === rule) messages.set(name, { ...stored, body })
      else messages.set(name, { kind: 'reminder', name, body, due, ready: due, wake, rule, tries: 0, error: null })
    }
  }
}
