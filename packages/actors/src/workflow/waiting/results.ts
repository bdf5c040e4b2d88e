// The callers that wait for a run's result. Those in another process poll, and may find the run deleted. So a deletion
// leaves the outcome behind for a short time, as a receipt.
//
// Invariants:
// - A caller gets the result from whichever actor the key has when the run ends.
// - A caller whose run is deleted gets that run's outcome or a refusal, and never waits on for the key's next run.
import type { Later } from '../../api/behavior.ts'
import type { Ref } from '../../api/ref.ts'
import { fromStored, type RunOutcome } from '../journal/journal.ts'
import type { RunStore } from '../run-store.ts'

/** The handler that takes over the waiting callers of the key's previous actor. */
export const AWAIT_RESULT = '~awaitResult'
/** The receipts of calls have a slash in their names. */
const DELETED_RUN_RECEIPT = '~deleted'
/** How long after its end a deleted run's outcome can be read. */
const OUTCOME_RETENTION_MS = 60_000
const VISIT_POLL_MS = 2_000
const DELETED: RunOutcome = {
  error: {
    code: 'run-deleted',
    message: 'the run was deleted before this process could read its result; choose a longer keep, or delete it later',
  },
}

/** Identifies a key's run by its start, which retries keep. Before the start, the key's epoch tells what came later. */
interface RunMark {
  readonly startedAt: number | undefined
  readonly epoch: number
}

interface DeletedRun extends RunMark {
  readonly outcome: RunOutcome
}

/** A caller that waits for the result, until the time at which its ask expires. */
export interface ResultWaiter {
  readonly reply: Later<unknown>
  readonly until: number
  /** What the store held when the caller came to its latest actor. */
  mark?: RunMark
}

export class ResultWaiters {
  readonly #store: RunStore
  #waiters: ResultWaiter[] = []
  /** The number of waiters at which the expired ones are next removed. */
  #pruneAt = 8
  /** True while it is open which callers wait for the key's present run. */
  #isReading = false

  constructor(store: RunStore) {
    this.#store = store
  }

  add(waiter: ResultWaiter): void {
    this.#waiters.push(waiter)
    this.#mark([waiter])
    if (this.#waiters.length < this.#pruneAt) return
    this.#prune()
    this.#pruneAt = 2 * this.#waiters.length + 8
  }

  /** Gives the outcome to the callers, if the run has ended. */
  answer(): void {
    if (this.#isReading) return
    const { outcome } = this.#store.state
    // a cancelled child may have started again for other parents
    if (outcome === undefined) this.#mark(this.#waiters)
    else for (const waiter of this.#waiters.splice(0)) settle(waiter, outcome)
  }

  /** Passes the callers on to the key's next actor. */
  handOver(): void {
    const { keyData } = this.#store
    this.#prune()
    if (this.#waiters.length === 0 || keyData.core.phase.isStoppingAll) return
    this.#tellKey(this.#waiters.splice(0))
  }

  /** A visit does not end if the key's next run follows at once, so it has the state read again from time to time. */
  pollDuringVisit(): void {
    const { keyData } = this.#store
    if (keyData.isEnded || keyData.core.phase.isStopping) return
    this.#prune()
    if (this.#waiters.length > 0) this.#tellKey([])
    keyData.core.later(VISIT_POLL_MS, () => this.pollDuringVisit())
  }

  /** Adds the callers of the key's previous actor, and answers those whose run has ended or is deleted. */
  async takeOver(waiters: readonly ResultWaiter[]): Promise<void> {
    const { keyData, state } = this.#store
    const mayHaveMissed = ({ mark }: ResultWaiter): boolean =>
      mark !== undefined && (mark.startedAt === undefined || mark.startedAt !== state.startedAt)
    // they are listed during the read, so that they are passed on if the actor ends meanwhile
    this.#waiters = this.#waiters.concat(waiters)
    if (this.#waiters.some(mayHaveMissed)) {
      this.#isReading = true
      const deleted = await readDeletedRun(this.#store).catch(() => keyData.lose('its last outcome cannot be read'))
      if (keyData.isEnded) return
      this.#isReading = false
      for (const waiter of this.#waiters.splice(0)) {
        const outcome = mayHaveMissed(waiter) ? missedOutcome(waiter.mark!, deleted ?? undefined) : undefined
        if (outcome === undefined) this.#waiters.push(waiter)
        else settle(waiter, outcome)
      }
    }
    this.answer()
  }

  /** Waits for the commit, as a start that is lost would look like a deletion. */
  #mark(waiters: readonly ResultWaiter[]): void {
    const { keyData, state } = this.#store
    const { startedAt } = state
    keyData.afterCommit(error => {
      if (error === undefined) for (const waiter of waiters) waiter.mark = { startedAt, epoch: keyData.epoch }
    })
  }

  #tellKey(waiters: readonly ResultWaiter[]): void {
    const { keyData } = this.#store
    const self = keyData.refTo(keyData.group, keyData.key) as Ref<Record<string, (waiters: unknown) => void>>
    self.tell[AWAIT_RESULT]!(waiters)
  }

  #prune(): void {
    const now = this.#store.now()
    this.#waiters = this.#waiters.filter(({ until }) => until > now)
  }
}

/** Deletes a key whose run has ended, or has never started. */
export function forgetRun({ keyData, state }: RunStore): void {
  const { startedAt, endedAt = 0, outcome } = state
  const expires = endedAt + OUTCOME_RETENTION_MS
  // if the process that ended the run has left, the callers of this one may still be on their way to this actor
  const mayBeAwaited = keyData.isShared || keyData.thread.sharing.departedAt !== 0
  if (outcome !== undefined && mayBeAwaited && expires > keyData.now()) {
    const value = keyData.encode({ startedAt, epoch: keyData.epoch, outcome } satisfies DeletedRun)
    keyData.changesFor('forget').addReceipt({ name: DELETED_RUN_RECEIPT, value, expires })
  }
  keyData.forget()
}

async function readDeletedRun({ keyData }: RunStore): Promise<DeletedRun | undefined> {
  const { thread, group, key, id } = keyData
  const text = await thread.read({ kind: 'receipt', group, key, name: DELETED_RUN_RECEIPT }, id)
  return text === null ? undefined : (keyData.decodeDetached(text) as DeletedRun)
}

function missedOutcome({ startedAt, epoch }: RunMark, deleted: DeletedRun | undefined): RunOutcome | undefined {
  if (startedAt !== undefined) return deleted?.startedAt === startedAt ? deleted.outcome : DELETED
  return deleted !== undefined && deleted.epoch > epoch ? deleted.outcome : undefined
}

function settle({ reply }: ResultWaiter, outcome: RunOutcome): void {
  if ('value' in outcome) reply.resolve(outcome.value)
  else reply.reject(fromStored(outcome.error))
}
