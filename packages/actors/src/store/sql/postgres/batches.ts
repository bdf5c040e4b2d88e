// Sends batches to PostgreSQL, and tells a failure of one batch from a failure of the server.
//
// Invariants:
// - An ordinary batch is one call of a procedure, in one round trip.
// - A result comes only from a transaction whose wait for the synchronous standbys was not cancelled.
// - Each way to send a batch goes through its writer's record, so any of them may follow a failure of another.
import { backoffMs } from '../../../client/backoff.ts'
import { commitAnswer } from '../../batches.ts'
import { rejectionOf } from '../../checks.ts'
import {
  type BatchResult,
  type Claimed,
  type Commit,
  type Inbox,
  type ReadInbox,
  type Sender,
  type StoreAnswer,
  type StoreBatch,
  type StoreOperation,
  VOID_EPOCH,
} from '../../contract.ts'
import { StoreUnavailable } from '../../errors.ts'
import { refusalFor, type Standing } from '../../fencing.ts'
import { storedError } from '../../names.ts'
import { splitBulkWrites } from './bulk-writes.ts'
import { REWOUND_CODE, STILL_RUNNING } from './format-1.ts'
import { BLOCKED, writerRow } from './format-2.ts'
import { standingSql, writerRowId } from './format-3.ts'
import type { InboxCursors } from './inbox-cursors.ts'
import { MAX_TIMER_MS, type Pool, PostgresFailure } from './pool.ts'
import type { Session } from './session.ts'
import { ADMINISTRATOR } from './setup.ts'
import { confirmed } from './standby.ts'
import type { SqlValue, Statement } from '../queries.ts'

/** A batch gets the timeout once more for each so many characters, which buffers take in and the server stores silently. */
const CHARS_PER_TIMEOUT = 2 ** 18
const MAX_SIZE_FACTOR = 40
const MAX_TIMEOUT_DOUBLINGS = 6
/** A batch of several operations is cancelled after this share of its timeout. Three splits leave a slow one alone. */
const CANCEL_TIMEOUT_SHARE = 1 / 3
/**
 * A statement that is given up may keep its session, as one does that waits for a standby. With this many, no other
 * batch is sent, so that they do not use up the server's connections.
 */
const MAX_ABANDONED_BATCHES = 8
/** A writer that has not tried again for this long, beyond the timeout, may have ended with its thread. */
const WRITER_ENDED_AFTER_MS = 2_000

export interface BatchesDeps {
  /** The schema's name, quoted for use in SQL. */
  readonly schema: string
  readonly pool: Pool
  readonly session: Session
  readonly cursors: InboxCursors
  readonly timeoutMs: number
}

interface Attempt {
  /** Leaves out the operations that meet a lock. That costs a subtransaction for each operation. */
  readonly skipsBlocked: boolean
  /** Uses a statement instead of a procedure, whose wait for a standby counts towards `statement_timeout`. */
  readonly isPlain: boolean
}

/** What a statement returns in place of its verdicts, if the batch's node is no member. */
type Refused = Exclude<Standing, 'member'>

export class PostgresBatches {
  readonly #deps: BatchesDeps
  /** For each writer whose current batch has met silence: how often, and when it was last taken to be running. */
  readonly #abandoned = new Map<string, { readonly timeouts: number; readonly at: number }>()

  constructor(deps: BatchesDeps) {
    this.#deps = deps
  }

  /** As `StateStore.exchange`. */
  async exchange(batch: StoreBatch): Promise<BatchResult> {
    const { session, cursors } = this.#deps
    const reason = rejectionOf(batch.operations)
    if (reason !== undefined) return { kind: 'rejected', reason }
    this.#checkRoomFor(batch)
    try {
      if (batch.follows?.length && (await this.#lacksFollowed(batch))) return await this.#rewound()
      if (batch.operations.length === 0 && batch.after === 0) return { kind: 'applied', answers: [], recorded: false }
      // the procedures of format 1 do not wait for a standby after a read, and only those of format 3 check a node
      const isPlain =
        (session.isFormat1 && session.mayHaveStandby) || (batch.sender !== undefined && !session.hasFormat3)
      const result = await this.#attempt(batch, { skipsBlocked: batch.isAside === true, isPlain })
      this.#abandoned.delete(batch.writer)
      return result
    } catch (error) {
      if (!(error instanceof PostgresFailure)) throw error
      if (error.state === REWOUND_CODE) return await this.#rewound()
      if (error.kind === 'bad-data') return { kind: 'rejected', reason: error.reason }
      if (error.kind === 'silent' || error.reason === STILL_RUNNING) {
        const timeouts = (this.#abandoned.get(batch.writer)?.timeouts ?? 0) + Number(error.kind === 'silent')
        this.#abandoned.set(batch.writer, { timeouts, at: performance.now() })
      }
      session.mayHaveStandby = true
      cursors.clear()
      if (await this.#isTooSlow(batch, error)) return { kind: 'slow', reason: error.reason }
      throw error
    }
  }

  #checkRoomFor({ writer }: StoreBatch): void {
    if (this.#abandoned.size < MAX_ABANDONED_BATCHES || this.#abandoned.has(writer)) return
    const since = performance.now() - this.#deps.timeoutMs - WRITER_ENDED_AFTER_MS
    if ([...this.#abandoned.values()].filter(({ at }) => at > since).length < MAX_ABANDONED_BATCHES) return
    throw new StoreUnavailable('the server has not finished earlier commits, as when a synchronous standby is down')
  }

  #refused(standing: Refused): BatchResult {
    // the idle connections may lead to a standby
    if (standing === 'unconfirmed') this.#deps.pool.dropIdle()
    return refusalFor(standing)
  }

  async #attempt(batch: StoreBatch, attempt: Attempt): Promise<BatchResult> {
    const { skipsBlocked, isPlain } = attempt
    try {
      const result = skipsBlocked || isPlain ? undefined : await this.#commitStates(batch)
      return result ?? (await this.#exchangeAny(batch, attempt))
    } catch (error) {
      const { kind, reason } = error as PostgresFailure
      if (kind === 'unconfirmed' && !isPlain) return await this.#attempt(batch, { skipsBlocked, isPlain: true })
      if (kind !== 'locked' || reason === STILL_RUNNING || skipsBlocked || this.#deps.session.isFormat1) throw error
      return await this.#attempt(batch, { skipsBlocked: true, isPlain })
    }
  }

  /** Returns true if the failure may lie with the batch's content, so that it is better withdrawn than sent again. */
  async #isTooSlow(batch: StoreBatch, { kind, reason }: PostgresFailure): Promise<boolean> {
    const { operations, isAside = false } = batch
    if (kind === 'over-limit') return true
    // a withdrawal has no content, so if that fails too, the server refuses all writes
    if (kind === 'program-limit') return !isWithdrawal(batch)
    // a proxy ends the connection of a statement that is too large or too slow for it
    if (operations.length === 1) return isAside && (kind === 'broken' || reason === STILL_RUNNING)
    if (reason === STILL_RUNNING) return await this.#cancel(batch, this.#deps.timeoutMs)
    return kind === 'locked' && this.#deps.session.isFormat1
  }

  /** Cancels the statement that has held the writer's lock for `minMs`, unless it awaits the log or a standby. */
  async #cancel({ writer }: StoreBatch, minMs: number): Promise<boolean> {
    const { schema, pool, timeoutMs } = this.#deps
    const text = `select count(pg_cancel_backend(pid)) > 0 as result from pg_locks join pg_stat_activity using (pid)
      where locktype = 'advisory' and granted and (classid::bigint << 32 | objid::bigint) = hashtextextended($1, 0)
        and coalesce(wait_event, '') !~* '^(SyncRep|WAL)' and query_start < now() - $2 * interval '1 ms'`
    // if this fails, the batch runs on, and is cancelled after its next attempt
    return await pool.result<boolean>(text, [schema + writer, minMs], { timeoutMs }).catch(() => false)
  }

  /** Returns true if the database has lost one of the batches that this one follows. */
  async #lacksFollowed(batch: StoreBatch): Promise<boolean> {
    const stored = `select batch ${writerRow(this.#deps.schema, '(followed->>0)')}`
    const text = `select json_build_array(count(*) > 0, pg_is_in_recovery()) as result
      from jsonb_array_elements($1) followed where coalesce((${stored}), 0) < (followed->1)::bigint`
    const [lacks, isStandby] = await this.#query<[boolean, boolean]>(batch, text, [JSON.stringify(batch.follows)])
    if (!lacks || !isStandby) return lacks
    this.#deps.pool.dropIdle()
    throw new StoreUnavailable('this server is a standby that lags behind')
  }

  async #rewound(): Promise<BatchResult> {
    this.#deps.cursors.clear()
    await this.#deps.session.raiseCounterAgain()
    return { kind: 'rewound' }
  }

  /**
   * The fast path for a batch whose commits only replace state. Returns undefined, having written nothing, if the batch
   * needs the general procedure.
   */
  async #commitStates(batch: StoreBatch): Promise<BatchResult | undefined> {
    const { schema, session } = this.#deps
    const { writer, number, after, now, operations } = batch
    if (after === 0 || operations.length === 0 || !operations.every(replacesStateOnly)) return undefined
    const states = operations.map(({ group, key, epoch, version = 0, status = null, state, index }) => [
      group,
      key,
      epoch,
      version,
      status,
      state,
      ...(index ? [index] : []),
    ])
    const sent = JSON.stringify(states)
    const { text, values } = batch.sender
      ? fencedCall(`${schema}.commit_states_3`, batch, [sent])
      : {
          text: `call ${schema}.commit_states${session.isFormat1 ? '' : '_2'}($1, $2, $3, $4, $5)`,
          values: [writer, number, after, now, sent],
        }
    const verdicts = await this.#query<number[] | null | Refused>(batch, text, values, sent.length)
    if (typeof verdicts === 'string') return this.#refused(verdicts)
    return verdicts === null ? undefined : { kind: 'applied', answers: verdicts.map(commitAnswer), recorded: true }
  }

  async #exchangeAny(batch: StoreBatch, attempt: Attempt): Promise<BatchResult> {
    const { session, cursors } = this.#deps
    const { now, operations } = batch
    const { isFormat1 } = session
    // the procedure of format 1 would store only the first part of a joint commit
    if (isFormat1 && operations.some(operation => 'others' in operation))
      return { kind: 'rejected', reason: `transactions need format 2 of the store; ${ADMINISTRATOR}` }
    const prepared = operations.map(operation =>
      cursors.prepare(operation.kind === 'commit' ? withStorableErrors(operation) : operation, now),
    )
    const { settledName } = cursors
    const { text, values, chars } = this.#statementFor(batch, prepared, attempt)
    type Result = [verdicts: number[], answers: (StoreAnswer | null)[]]
    const result = await this.#query<Result | Refused>(batch, text, values, chars)
    if (typeof result === 'string') return this.#refused(result)
    const [verdicts, reads] = result
    const answers = verdicts.map((verdict, at) => answerOf(operations[at]!, verdict, reads[at]))
    if (isFormat1) await this.#readNamedMessages(batch, answers)
    else cursors.advance(batch, answers, settledName)
    return { kind: 'applied', answers, recorded: verdicts.some(verdict => verdict !== 0) }
  }

  #statementFor(
    batch: StoreBatch,
    operations: readonly StoreOperation[],
    { skipsBlocked, isPlain }: Attempt,
  ): Statement & { chars: number } {
    const { schema: s, session } = this.#deps
    const { writer, number, after, now, sender } = batch
    const usesFormat3 = session.hasFormat3 && !isPlain
    // a lock on one row would fail the statement that writes them all
    if (usesFormat3 && !skipsBlocked) {
      const [rest, writes] = splitBulkWrites(operations)
      const [sent, bulk] = [JSON.stringify(rest), JSON.stringify(writes)]
      const args = [sent, writerRowId(writer, number), groupsOf(batch), bulk]
      return { ...fencedCall(`${s}.exchange_3`, batch, args), chars: sent.length + bulk.length }
    }
    const sent = JSON.stringify(operations)
    if (usesFormat3) return { ...fencedCall(`${s}.exchange_unblocked_3`, batch, [sent]), chars: sent.length }
    const suffix = session.isFormat1 ? '($1, $2, $3, $4, $5)' : `_2($1, $2, $3, $4, $5, ${skipsBlocked})`
    const text =
      isPlain || sender ? confirmed(s, ifMember(s, sender, `${s}.apply_batch${suffix}`)) : `call ${s}.exchange${suffix}`
    return { text, values: [writer, number, after, now, sent, ...(sender ? [sender.node] : [])], chars: sent.length }
  }

  /** Replaces the answers to reads of messages by name, which format 1 takes for reads of the inbox. */
  async #readNamedMessages(batch: StoreBatch, answers: StoreAnswer[]): Promise<void> {
    const reads = batch.operations.filter(
      (operation): operation is ReadInbox => operation.kind === 'inbox' && operation.names !== undefined,
    )
    if (reads.length === 0) return
    const messages = `select kind, name, body::text, due, rule, tries from ${this.#deps.schema}.message
      where grp = op->>'group' and key = op->>'key' and name = any (array(select jsonb_array_elements_text(op->'names')))`
    const text = `select json_agg(to_json(array(select m from (${messages}) m)) order by position) as result
      from jsonb_array_elements($1) with ordinality as given(op, position)`
    const found = await this.#query<Inbox['messages'][]>(batch, text, [JSON.stringify(reads)])
    for (const [at, read] of reads.entries()) {
      answers[batch.operations.indexOf(read)] = { kind: 'inbox', messages: found[at]!, more: false }
    }
  }

  /** Runs a statement for a batch, and returns its column `result`. `chars` is the size of its values. */
  async #query<T>(batch: StoreBatch, text: string, values: readonly SqlValue[], chars = 1): Promise<T> {
    const { writer, isAside } = batch
    const doublings = Math.min(MAX_TIMEOUT_DOUBLINGS, this.#abandoned.get(writer)?.timeouts ?? 0)
    const sizeFactor = Math.min(MAX_SIZE_FACTOR, Math.ceil(chars / CHARS_PER_TIMEOUT))
    const timeoutMs = backoffMs(this.#deps.timeoutMs * sizeFactor, doublings)
    const cancelMs = Math.min(MAX_TIMER_MS, timeoutMs * CANCEL_TIMEOUT_SHARE)
    // a batch that has spent most of that time on its way to the server is not at fault
    const timer = canSplit(batch) ? setTimeout(() => void this.#cancel(batch, cancelMs / 2), cancelMs) : undefined
    try {
      return await this.#deps.pool.result(text, values, { isAside, timeoutMs })
    } finally {
      clearTimeout(timer)
    }
  }
}

/** Selects the result of `apply`, which runs only if the sender, named by `$6`, is a member. */
function ifMember(s: string, sender: Sender | undefined, apply: string): string {
  if (sender === undefined) return `select ${apply} as result`
  return `select case standing when 'member' then ${apply} else to_json(standing) end as result
    from (select ${standingSql(s, '$6', sender.isListed)} as standing) sender`
}

/** Calls a procedure of format 3. `args` are its arguments from `ops` on, without the sender. */
function fencedCall(
  procedure: string,
  { writer, number, after, now, sender }: StoreBatch,
  args: readonly SqlValue[],
): Statement {
  const values = [writer, number, after, now, ...args, sender?.node ?? null]
  let text = `call ${procedure}(`
  for (let at = 1; at <= values.length; at++) text += `$${at}, `
  return { text: `${text}${sender?.isListed === true}, null)`, values }
}

/** Returns the groups that a batch names, as the text of an SQL array. */
function groupsOf({ operations }: StoreBatch): string {
  const groups = new Set<string>()
  for (const operation of operations) {
    groups.add(operation.group)
    if (operation.kind === 'commit') for (const { group } of operation.others ?? []) groups.add(group)
  }
  return `{${Array.from(groups, group => `"${group.replaceAll(/["\\]/g, '\\$&')}"`).join()}}`
}

function answerOf({ kind }: StoreOperation, verdict: number, read: StoreAnswer | null | undefined): StoreAnswer {
  if (verdict === BLOCKED) return { kind: 'blocked' }
  if (kind !== 'claim' || verdict < 0) return read ?? commitAnswer(verdict)
  // format 3 leaves out what the key does not have
  return {
    kind: 'claimed',
    epoch: verdict,
    state: null,
    version: 0,
    status: null,
    inbox: { kind: 'inbox', messages: [], more: false },
    receipts: [],
    moreReceipts: false,
    ...(read as Partial<Claimed>),
  }
}

/** A batch of void commits withdraws another one, and must be stored whole. */
function isWithdrawal({ operations }: StoreBatch): boolean {
  return operations.every(each => each.kind === 'commit' && each.epoch === VOID_EPOCH)
}

const canSplit = (batch: StoreBatch): boolean => batch.operations.length > 1 && !isWithdrawal(batch)

function replacesStateOnly(operation: StoreOperation): operation is Commit {
  if (operation.kind !== 'commit' || operation.others) return false
  const { epoch, state, forget, rows, receipts, messages, tells, events } = operation
  const hasMore = forget || rows?.length || receipts?.length || messages?.length || tells?.length || events?.length
  return epoch > 0 && state !== undefined && !hasMore
}

function withStorableErrors(commit: Commit): Commit {
  if (!commit.others && !commit.messages?.some(({ kind }) => kind === 'fail')) return commit
  const messages = commit.messages?.map(change =>
    change.kind === 'fail' ? { ...change, error: storedError(change.error) } : change,
  )
  return { ...commit, messages, others: commit.others?.map(withStorableErrors) }
}
