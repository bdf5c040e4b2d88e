// The open journal entries of a run in memory, and the changes that its next commit will store.
//
// Invariants:
// - An entry is encoded when it ends. The function gets a decoded copy, which is what a replay would give it.
// - Messages to other keys are stored in the same commit as the entries that account for them.
import type { KeyData } from '../../persistent/key-data.ts'
import type { JsonText } from '../../store/contract.ts'
import type { Attempt } from '../steps/attempt.ts'
import type { Call } from '../execution.ts'
import { describeCall, entryRow, type Journal, type JournalEntry, keyOfCall, noticeRow } from './journal.ts'
import type { RunStore } from '../run-store.ts'
import type { OpenStep } from '../status.ts'

/** How many open steps the run's status shows. */
const MAX_SHOWN_STEPS = 10
/** The rows, and the length of their text, at which a commit is full. So no fan-out exceeds the store's limit. */
const MAX_UNSAVED_ROWS = 500
const MAX_UNSAVED_CHARS = 4 * 2 ** 20

/** An open journal entry, with what belongs to it in memory. */
export interface Task {
  readonly entry: JournalEntry
  /** The function's call. An entry from the store has none until the replay has succeeded. */
  call?: Call
  attempt?: Attempt | undefined
  /** True once a step from the store has been taken up. */
  isRecovered?: true
  /** True if `warn` has been called since the run was loaded. */
  hasWarning?: true
  /** The number of the notice that grants the step's permit. It stays in the store until the attempt is announced. */
  grantNotice?: number | undefined
}

/** The fields with which an entry ends. */
export type Ending = Pick<JournalEntry, 'status' | 'value' | 'error'>

export class Ledger {
  /** The open entries, by index. */
  readonly tasks: Map<number, Task> = new Map()
  /** True if the next commit starts as many children as a thread should store at once while permits are passed on. */
  hasFullBatch = false
  readonly #store: RunStore
  /** The entries from the store whose calls have not been made yet, by `keyOfCall`. */
  readonly #unclaimed = new Map<string, Task>()
  readonly #changed = new Set<Task>()
  readonly #rows = new Map<string, JsonText | null>()
  #effects: (() => void)[] = []
  #entries: number
  #ended: number
  #unsavedChars = 0
  #unsavedChildren = 0

  constructor(store: RunStore, { open, ended }: Journal) {
    this.#store = store
    this.#ended = ended.length
    this.#entries = ended.length + open.length
    for (const entry of open) {
      const task = { entry }
      this.tasks.set(entry.index, task)
      this.#unclaimed.set(keyOfCall(entry), task)
    }
  }

  /** The number of entries in the journal. */
  get length(): number {
    return this.#entries
  }
  /** True if the next commit is large enough. The run then commits before it changes more. */
  get isFull(): boolean {
    const rows = this.#rows.size + this.#changed.size
    return this.hasFullBatch || rows >= MAX_UNSAVED_ROWS || this.#unsavedChars >= MAX_UNSAVED_CHARS
  }

  /** Returns the stored entry of a call, if there is one. */
  claim(call: Call): Task | undefined {
    if (this.#unclaimed.size === 0) return undefined
    const task = this.#unclaimed.get(call.id)
    this.#unclaimed.delete(call.id)
    return task && Object.assign(task, { call })
  }

  add(call: Call): Task {
    const { kind, name, count, round } = call
    const index = ++this.#entries
    const task: Task = {
      call,
      entry: { index, kind, name, count, round, status: 'waiting', startedAt: this.#store.now() },
    }
    this.tasks.set(index, task)
    this.#changed.add(task)
    return task
  }

  /** Notes that an open entry has changed. */
  touch(task: Task): void {
    this.#changed.add(task)
  }

  /** Notes that the next commit starts the task's child. */
  addChild(task: Task): void {
    const { gate } = this.#store.keyData.thread
    this.touch(task)
    if (++this.#unsavedChildren >= gate.bulkRoom && gate.isHurried) this.hasFullBatch = true
  }

  /** Reports with the next commit that an entry needs attention, until it ends. */
  warn(task: Task, what: string, error: unknown): void {
    const { entry } = task
    task.hasWarning = true
    this.defer(() => this.#store.warn(keyOfCall(entry), `${describeCall(entry)} ${what}`, error))
  }

  /** Ends an entry, and returns it as a replay will read it. Throws NotStorable, and then leaves the entry open. */
  end(task: Task, ending: Ending): JournalEntry {
    const { keyData } = this.#store
    const { entry } = task
    const outcomeText = outcomeTextOf(ending, keyData)
    entry.status = ending.status
    entry.order = this.#ended + 1
    entry.endedAt = this.#store.now()
    entry.until = entry.wasStopped = undefined
    const text = `${JSON.stringify(entry).slice(0, -1)}${outcomeText}}`
    this.#ended++
    if (entry.failed !== undefined || task.hasWarning) this.defer(() => this.#store.clearWarning(keyOfCall(entry)))
    this.tasks.delete(entry.index)
    this.#changed.delete(task)
    this.#rows.set(entryRow(entry.index), text)
    this.#unsavedChars += text.length
    const isPlain = ending.error === undefined && (typeof ending.value !== 'object' || ending.value === null)
    return isPlain ? Object.assign(entry, ending) : (keyData.decodeDetached(text) as JournalEntry)
  }

  setRow(name: string, text: JsonText | null): void {
    this.#rows.set(name, text)
    this.#unsavedChars += text?.length ?? 0
  }

  deleteNotice(number: number): void {
    this.#rows.set(noticeRow(number), null)
  }

  /** Runs `effect` in the transaction of the next commit. `chars` is the length of the value that it stores. */
  defer(effect: () => void, chars = 0): void {
    this.#unsavedChars += chars
    this.#effects.push(effect)
  }

  /** Writes all changes into the open transaction. */
  write(): void {
    const { keyData, state } = this.#store
    const effects = this.#effects
    this.#effects = []
    for (const effect of effects) effect()
    for (const { entry } of this.#changed) keyData.setRow(entryRow(entry.index), JSON.stringify(entry))
    for (const [name, text] of this.#rows) keyData.setRow(name, text)
    this.#changed.clear()
    this.#rows.clear()
    this.#unsavedChars = this.#unsavedChildren = 0
    this.hasFullBatch = false
    state.finished = this.#ended
    state.steps = []
    for (const task of this.tasks.values()) if (state.steps.push(toOpenStep(task)) === MAX_SHOWN_STEPS) break
  }
}

/**
 * Returns the JSON properties of an entry's value and error. Only those need `encode`, which may throw. All other
 * fields are finite numbers and checked text.
 */
function outcomeTextOf(ending: Ending, keyData: KeyData): string {
  const value = 'value' in ending ? `,"value":${keyData.encode(ending.value, 'result')}` : ''
  return ending.error === undefined ? value : `${value},"error":${keyData.encode(ending.error, 'refusal')}`
}

function toOpenStep({ entry: { kind, name, status, until } }: Task): OpenStep {
  return until === undefined ? { kind, name, status } : { kind, name, status, until }
}
