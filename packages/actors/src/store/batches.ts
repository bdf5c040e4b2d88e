// Applies a batch to tables with synchronous access. The in-memory and SQLite stores share this code; PostgreSQL runs
// the same steps in a procedure. An operation's verdict is its result: the key's epoch, 0 if there is none, or FENCED.
//
// Invariants:
// - The caller wraps a batch in one transaction.
// - A batch that writes is recorded with its verdicts, so a retry of it only reads.
import {
  type ActorKey,
  type StoreAnswer,
  type StoreBatch,
  type BatchResult,
  type Commit,
  type Inbox,
  type JsonText,
  MAX_CLAIM_RECEIPTS,
  MAX_INBOX_MESSAGES,
  type MessageKind,
  type StoreOperation,
  type Receipt,
  type StoredMessage,
  type StoredState,
} from './contract.ts'
import { StoreUnavailable } from './errors.ts'
import { type NodeRecords, refusalFor, standingOf } from './fencing.ts'
import { pageOf } from './pages.ts'

export const FENCED = -1
const INBOX_ORDER: readonly MessageKind[] = ['event', 'reminder', 'tell']

export interface WriterRecord {
  readonly batch: number
  readonly verdicts: readonly number[]
  readonly seen: number
}

/** The reads of one persistent actor's data that a store's tables provide. */
export interface KeyReader {
  state(key: ActorKey): Omit<StoredState, 'epoch'> | null
  /** Returns the key's messages of that kind that are ready at `now`, ordered by `ready`, then by name. */
  readyMessages(key: ActorKey, kind: MessageKind, now: number): Iterable<StoredMessage>
  message(key: ActorKey, name: string): StoredMessage | undefined
  /** Returns the actor's unexpired receipts (stored outcomes of idempotent calls), ordered by name. */
  receipts(key: ActorKey, now: number): Iterable<Receipt>
  receipt(key: ActorKey, name: string, now: number): JsonText | null
  row(key: ActorKey, name: string): JsonText | null
}

export interface Tables extends KeyReader, NodeRecords {
  writer(id: string): WriterRecord | undefined
  record(id: string, record: WriterRecord): void
  /**
   * Takes ownership of a persistent actor: issues a new epoch (fencing token), so that commits of earlier owners fail.
   * Returns that epoch, or 0 if the actor is not stored.
   */
  claim(key: ActorKey, now: number): number
  /** Stores the commit and returns the key's epoch. Returns FENCED, and stores nothing, if its epoch is stale. */
  commit(commit: Commit, now: number): number
  /** Returns the epoch of a key, or undefined if it is not stored. */
  epoch(key: ActorKey): number | undefined
  /** Gives stored keys one new epoch, and returns it. */
  renewEpoch(keys: readonly ActorKey[]): number
}

export function applyBatch(
  tables: Tables,
  { writer, number, after, follows, sender, now, operations }: StoreBatch,
): BatchResult {
  const last = tables.writer(writer)
  if ((last?.batch ?? 0) < after) return { kind: 'rewound' }
  if (lacksAny(tables, follows)) return { kind: 'rewound' }
  if (last !== undefined && last.batch > number) throw new StoreUnavailable('this is a late copy of an old batch')
  const standing = sender === undefined ? 'member' : standingOf(tables, sender)
  if (standing !== 'member') return refusalFor(standing)

  const isRepeat = last?.batch === number
  const verdicts = isRepeat ? last.verdicts : operations.map(operation => write(tables, operation, now))
  const recorded = verdicts.some(verdict => verdict !== 0)
  if (recorded && !isRepeat) tables.record(writer, { batch: number, verdicts, seen: now })
  const answers = operations.map((operation, at) => answerTo(tables, operation, verdicts[at]!, now))
  return { kind: 'applied', answers, recorded }
}

function lacksAny(tables: Tables, batches: StoreBatch['follows'] = []): boolean {
  return batches.some(([writer, number]) => (tables.writer(writer)?.batch ?? 0) < number)
}

function write(tables: Tables, operation: StoreOperation, now: number): number {
  if (operation.kind === 'commit')
    return operation.others ? commitJointly(tables, operation, now) : tables.commit(operation, now)
  return operation.kind === 'claim' ? tables.claim(operation, now) : 0
}

function commitJointly(tables: Tables, joint: Commit, now: number): number {
  const commits = [joint, ...joint.others!]
  if (commits.some(commit => tables.epoch(commit) !== commit.epoch) || lacksAny(tables, joint.follows)) return FENCED
  const epoch = tables.renewEpoch(commits)
  for (const commit of commits) tables.commit({ ...commit, epoch }, now)
  return epoch
}

export function commitAnswer(verdict: number): StoreAnswer {
  return verdict === FENCED ? { kind: 'fenced' } : { kind: 'committed', epoch: verdict }
}

function answerTo(tables: KeyReader, operation: StoreOperation, verdict: number, now: number): StoreAnswer {
  switch (operation.kind) {
    case 'commit':
      return commitAnswer(verdict)
    case 'inbox': {
      const messages = operation.names?.flatMap(name => tables.message(operation, name) ?? [])
      return messages === undefined ? inboxOf(tables, operation, now) : { kind: 'inbox', messages, more: false }
    }
    case 'row':
      return { kind: 'value', value: tables.row(operation, operation.name) }
    case 'receipt':
      return { kind: 'value', value: tables.receipt(operation, operation.name, now) }
    case 'claim': {
      const { state = null, version = 0, status = null } = (verdict > 0 ? tables.state(operation) : null) ?? {}
      const inbox = inboxOf(tables, operation, now)
      const { items, more } = pageOf(tables.receipts(operation, now), MAX_CLAIM_RECEIPTS, ({ value }) => value.length)
      return { kind: 'claimed', epoch: verdict, state, version, status, inbox, receipts: items, moreReceipts: more }
    }
  }
}

/** Reads a key's ready messages. Each kind has its own limit, so that a flood of tells does not delay a reminder. */
function inboxOf(tables: KeyReader, key: ActorKey, now: number): Inbox {
  const pages = INBOX_ORDER.map(kind =>
    pageOf(tables.readyMessages(key, kind, now), MAX_INBOX_MESSAGES, ({ body }) => body.length),
  )
  return { kind: 'inbox', messages: pages.flatMap(page => page.items), more: pages.some(page => page.more) }
}
