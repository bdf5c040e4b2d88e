// The contract of a store for persistent actors. Memory, SQLite and PostgreSQL keep it; README.md has the reasons.
//
// Invariants: a batch is one transaction, and takes effect once however often it is sent. A commit is stored only if it
// names the key's latest epoch. Arguments and results are plain data, so they can cross threads. The caller supplies
// the time, in whole ms since 1970. Names are ordered by their UTF-8 bytes (`compareNames`), and must pass `checkName`.
// Any method may throw while the store cannot be reached, and may then be called again.

/** A value as `encode` writes it. A store returns the text unchanged. */
export type JsonText = string

/** How long the sweep leaves a key alone that it has returned. */
export const WAKE_AGAIN_MS = 5_000
/** How long a new tell or event waits for the sweep. Its sender is expected to wake the key sooner. */
export const WAKE_GRACE_MS = 2_000
/** How long a key without state keeps its epoch after its last claim or commit, so that no late owner can create it. */
export const EMPTY_KEY_RETENTION_MS = 86_400_000
/** How long a receipt is kept by default. */
export const RECEIPT_RETENTION_MS: number = 7 * 86_400_000
/** How long the store remembers a writer's last batch. */
export const WRITER_RETENTION_MS: number = 7 * 86_400_000
/** The most messages of each kind in one inbox. */
export const MAX_INBOX_MESSAGES = 100
/** The most receipts that come with a claim. */
export const MAX_CLAIM_RECEIPTS = 64
/** A list of messages, receipts or rows ends with the item that takes its values to about this many bytes. */
export const MAX_PAGE_BYTES: number = 4 * 2 ** 20
/** A time that never comes, and that every store can hold. */
export const NEVER: number = 2 ** 52

/** Names one persistent actor. */
export interface ActorKey {
  readonly group: string
  readonly key: string
}

// ── operations ──────────────────────────────────────────────────────────────────────────────────────────────
export type StoreOperation = Claim | Commit | ReadInbox | ReadValue

/**
 * Makes the caller the key's owner, and loads the key. All earlier owners are fenced from then on. A claim of a key
 * that is not stored writes nothing and returns epoch 0: nobody owns that key, and the first commit wins.
 */
export interface Claim extends ActorKey {
  readonly kind: 'claim'
}

/** Reads the key's messages that are ready. */
export interface ReadInbox extends ActorKey {
  readonly kind: 'inbox'
}

/** Reads one row, or one receipt that has not expired. */
export interface ReadValue extends ActorKey {
  readonly kind: 'row' | 'receipt'
  readonly name: string
}

/**
 * What some turns of one key have changed. All of it is stored, or nothing. The fields are applied in the order in
 * which they stand here, and each list in its own order, so a name may occur twice. Leave out empty lists: a commit of
 * state alone takes a shorter path.
 */
export interface Commit extends ActorKey {
  readonly kind: 'commit'
  /** From the claim, or from the last commit. With 0 the key is created, if it is still not stored. */
  readonly epoch: number
  /** Deletes the key's state, rows and reminders. Its receipts and events stay, and so do tells to it. */
  readonly forget?: boolean | undefined
  /** Replaces the state, with `version` and `status`. Without it all three stay. Only keys with state are listed. */
  readonly state?: JsonText | undefined
  /** The version of the code that wrote `state`: a 32-bit integer, 0 by default. */
  readonly version?: number | undefined
  /** What the key is listed and counted by, such as the status of a workflow's run. */
  readonly status?: string | undefined
  /** A value of null deletes the row. */
  readonly rows?: readonly (readonly [name: string, value: JsonText | null])[] | undefined
  readonly receipts?: readonly Receipt[] | undefined
  readonly messages?: readonly MessageChange[] | undefined
  /** Appended to the inboxes of their receivers, which need not be stored yet. */
  readonly tells?: readonly StoredTell[] | undefined
  /** Durable events. They appear in this key's own inbox until a later commit deletes them, once they are published. */
  readonly events?: readonly JsonText[] | undefined
}

/** The outcome of a call under an idempotency key. Receipts and rows have separate names. */
export interface Receipt {
  readonly name: string
  readonly value: JsonText
  readonly expires: number
}

export interface StoredTell extends ActorKey {
  readonly body: JsonText
}

export type MessageChange = SetReminder | DeleteMessage | FailMessage

/** Creates or replaces a reminder. Its name must not start with `~`. */
export interface SetReminder {
  readonly kind: 'remind'
  readonly name: string
  readonly body: JsonText
  /** From when it is in the inbox. */
  readonly due: number
  /** From when the sweep returns its key; `due` by default, and no later. With `due: NEVER` it only wakes the key. */
  readonly wake?: number | undefined
  /** How it repeats. The store only compares this text. */
  readonly rule?: string | undefined
  /** If a reminder of this name and `rule` is stored, only its body is replaced. */
  readonly keepTime?: boolean | undefined
}

/** Deletes a message of any kind: it is handled, published or cancelled. */
export interface DeleteMessage {
  readonly kind: 'delete'
  readonly name: string
}

/** Records a fault of the message's handler, if the message is still stored. It leaves the inbox until `retryAt`. */
export interface FailMessage {
  readonly kind: 'fail'
  readonly name: string
  /** How often it has failed in all: at least 1. */
  readonly tries: number
  /** For operators. Any string will do: the store keeps its start, and replaces what is not valid text. */
  readonly error: string
  readonly retryAt: number
}

// ── answers ─────────────────────────────────────────────────────────────────────────────────────────────────
export type StoreAnswer = Claimed | Committed | Fenced | Inbox | Value

export type AnswerTo<O extends StoreOperation> = O extends Claim
  ? Claimed
  : O extends Commit
    ? Committed | Fenced
    : O extends ReadInbox
      ? Inbox
      : Value

export interface Claimed {
  readonly kind: 'claimed'
  /** Greater than every earlier epoch of this key, even after `forget`. 0: the key is not stored. */
  readonly epoch: number
  /** Null for a key that is new or forgotten. Its version is then 0, and its status null. */
  readonly state: JsonText | null
  readonly version: number
  readonly status: string | null
  readonly inbox: Inbox
  /** Receipts that have not expired, by name. */
  readonly receipts: readonly Receipt[]
  /** Whether there may be more. Then a receipt that is not among these needs a `ReadValue`. */
  readonly moreReceipts: boolean
}

export interface Committed {
  readonly kind: 'committed'
  /** The commit's own epoch, or a new one if that was 0. */
  readonly epoch: number
}

/** The key has another owner. Nothing of the commit is stored. */
export interface Fenced {
  readonly kind: 'fenced'
}

export interface Inbox {
  readonly kind: 'inbox'
  /**
   * Events, then reminders, then tells. Events and tells are in the order in which they were stored, and those that
   * have failed come behind the others. Reminders are in the order in which they became ready.
   */
  readonly messages: readonly StoredMessage[]
  /** Whether more may be ready. Read again when these are deleted. */
  readonly more: boolean
}

export type MessageKind = 'event' | 'reminder' | 'tell'

export interface StoredMessage {
  readonly kind: MessageKind
  /** The store names tells and events: `~` and 19 digits, unique in the store. */
  readonly name: string
  readonly body: JsonText
  /** When a reminder was due, or when a tell or event was stored. A failure does not change it. */
  readonly due: number
  readonly rule: string | null
  /** How often its handler has failed. */
  readonly tries: number
}

export interface Value {
  readonly kind: 'value'
  readonly value: JsonText | null
}

// ── batches ─────────────────────────────────────────────────────────────────────────────────────────────────
/** `GroupCommit` builds these. A writer has one batch under way, and repeats it unchanged until it has a result. */
export interface StoreBatch {
  /** Unique among all that ever write to this store. */
  readonly writer: string
  /** Grows with each batch of this writer, from 1. */
  readonly number: number
  /** The writer's last batch that was `recorded`, or 0. A store that does not know it has lost confirmed commits. */
  readonly after: number
  readonly now: number
  /** At most one for each key. They are sorted by key, so that all nodes take their locks in one order. */
  readonly operations: readonly StoreOperation[]
}

export type BatchResult =
  /** One answer for each operation. `recorded` is false if the batch had nothing to write. */
  | { readonly kind: 'applied'; readonly answers: readonly StoreAnswer[]; readonly recorded: boolean }
  /** The store will never take this batch, and has written nothing. */
  | { readonly kind: 'rejected'; readonly reason: string }
  /** The store has lost confirmed commits, as when a backup is restored. It has written nothing of this batch. */
  | { readonly kind: 'rewound' }

// ── queries ─────────────────────────────────────────────────────────────────────────────────────────────────
/** At most `limit` items. If `more` is set, ask again behind the last one; that page may turn out empty. */
export interface Page<T> {
  readonly items: readonly T[]
  readonly more: boolean
}

export type Row = readonly [name: string, value: JsonText]

/** The rows of one key whose names lie within all bounds that are given. */
export interface RowQuery extends ActorKey {
  readonly prefix?: string | undefined
  readonly after?: string | undefined
  readonly before?: string | undefined
  /** Starts at the last name. The next page then lies `before` the last item. */
  readonly reverse?: boolean | undefined
  readonly limit: number
}

export interface KeyQuery {
  readonly group: string
  readonly status?: string | undefined
  readonly after?: string | undefined
  readonly limit: number
}

export interface ListedKey {
  readonly key: string
  readonly version: number
  readonly status: string | null
}

export interface StoredState {
  readonly state: JsonText
  readonly version: number
  readonly status: string | null
  readonly epoch: number
}

export interface KeyCount {
  readonly group: string
  readonly status: string | null
  readonly count: number
}

export interface MessageId extends ActorKey {
  readonly name: string
}

/** A message as operators see it. */
export interface ListedMessage extends StoredMessage, MessageId {
  /** From when it is in the inbox: 0 for a tell or event that has not failed. */
  readonly ready: number
  readonly error: string | null
}

export interface MessageQuery {
  readonly group?: string | undefined
  /** Needs `group`. */
  readonly key?: string | undefined
  /** Lists only messages that have failed. */
  readonly failing?: boolean | undefined
  readonly after?: MessageId | undefined
  readonly limit: number
}

export interface GroupStatistics {
  readonly group: string
  /** The `due` of the oldest message that is due and has not failed, or null. */
  readonly oldestDue: number | null
  /** How many messages have failed and are still stored. */
  readonly failing: number
}

/** What is known of an open store, as plain data. */
export interface StoreInfo {
  /** Random, and created with the tables. Nodes whose stores differ in it must not form a cluster. */
  readonly id: string
  readonly kind: 'memory' | 'sqlite' | 'postgres'
  /** For logs: a path, or a URL without its password. */
  readonly location: string
  /** How many batches a `GroupCommit` should have under way at once. */
  readonly lanes: number
}

export interface StateStore {
  readonly info: StoreInfo

  /**
   * Applies the batch in one durable transaction. If this throws, the outcome is unknown: send the same batch again.
   * A repeat gets the same epochs and verdicts, and reads again. Many writers may call this at once.
   */
  exchange(batch: StoreBatch): Promise<BatchResult>

  /**
   * The keys that have a message to wake for, each once; it looks at `limit` messages of each group, the longest waiting
   * first. No node gets a key again for the same message within WAKE_AGAIN_MS. With `more`, sweep again soon.
   */
  sweep(groups: readonly string[], now: number, limit: number): Promise<Page<ActorKey>>

  /**
   * Deletes expired receipts, keys without state, and old writers: at most `limit` of each. Returns how many. Call it
   * about once a minute, and again at once while it returns `limit` or more.
   */
  expire(now: number, limit: number): Promise<number>

  /** Rows by name. */
  rows(query: RowQuery): Promise<Page<Row>>

  /** The keys of a group that have state, by key. */
  keys(query: KeyQuery): Promise<Page<ListedKey>>

  /** The state of a key, without claiming it. Null if it has none. */
  peek(key: ActorKey): Promise<StoredState | null>

  /** Counts the keys that have state, by group and status (null first). It reads an index entry for each of them. */
  counts(group?: string): Promise<KeyCount[]>

  /** Figures for metrics, one for each of `groups`. Messages that are not yet due cost nothing. */
  statistics(groups: readonly string[], now: number): Promise<GroupStatistics[]>

  /** Messages by group, key and name, whether they are due or not. */
  messages(query: MessageQuery): Promise<Page<ListedMessage>>

  /** Makes a failing message ready at `now`; the sweep then wakes its key. False if there is no such failing message. */
  retry(message: MessageId, now: number): Promise<boolean>

  /** Deletes a failing message. False if there is none. An attempt that is under way may still take effect. */
  discard(message: MessageId): Promise<boolean>

  /** Calls that are under way may throw. Later ones do. */
  close(): Promise<void>
}
