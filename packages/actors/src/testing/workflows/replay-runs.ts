// `replayRuns`: replays the stored runs of a workflow against new code, and says which of them would be stuck.
//
// Invariants:
// - It runs no step and writes nothing. It judges a run by the same replay that a node does.
// - The state and the journal of a run come from one snapshot, so a run that moves on meanwhile is not accused.
// - It holds one journal at a time, and its report has a bounded size.
import { checkOptions } from '../../client/check-options.ts'
import { describeValue, InvalidCall } from '../../core/errors.ts'
import { takeHarmless } from '../../core/actors/harmless-rejections.ts'
import type { Platform } from '../../core/platform.ts'
import { readRows } from '../../persistent/state/row-reader.ts'
import { asyncContext } from '../../runtime/threads/async-context.ts'
import { afterMicrotasks } from '../../runtime/threads/microtasks.ts'
import { onStrayRejection } from '../../runtime/threads/stray-rejections.ts'
import { deterministicGlobals } from '../../runtime/threads/replayed-globals.ts'
import type { JsonText, ListedKey } from '../../store/contract.ts'
import type { StoreDescription } from '../../store/description.ts'
import { ReadOnlyStore, type StoreReads } from '../../store/sql/read-only.ts'
import type { Startable } from '../../workflow/context.ts'
import { type AnyDefinition, definitionOf, type WorkflowFunction } from '../../workflow/definition.ts'
import { type Journal, type Moment, readJournal, seedOfMoment } from '../../workflow/journal/journal.ts'
import { tryOut } from '../../workflow/journal/replay.ts'
import type { RunState } from '../../workflow/run-state.ts'
import type { RunStatus } from '../../workflow/status.ts'
import { describeError } from '../../workflow/thrown.ts'
import { nextEventLoopTurn } from '../simulation/scheduler.ts'
import { intercepting, reportingReads } from './ambient.ts'
import { inertDecoder } from './inert-refs.ts'

/** The options of `replayRuns`. */
export interface ReplayOptions {
  /** The store that has the runs: `sqlite(path)` or `postgres(url)`. It may be in use. @default required */
  readonly store: StoreDescription
  /** The name under which the workflow's group was spawned. @default the name of the workflow */
  readonly group?: string | undefined
  /** Is called for each run that would be stuck, also beyond those that the report lists. @default none */
  readonly onStuck?: ((run: StuckRun) => void) | undefined
}

/** A run that the new code could not go on with. */
export interface StuckRun {
  /** The run's key. */
  readonly key: string
  /** The version with which it has started. */
  readonly version: number
  /** Its status in the store. `'stuck'`: the deployed code cannot go on with it either. */
  readonly status: RunStatus
  /** The reason, as `status()` would give it. */
  readonly why: string
}

/** The result of `replayRuns`. */
export interface ReplayReport {
  /** How many runs were checked: all that have started and not ended. */
  readonly checked: number
  /** How many of them would be stuck. */
  readonly stuckCount: number
  /** The first 100 of those, by key. */
  readonly stuck: readonly StuckRun[]
  /** Each place where the function has used a timer, or a clock or random source that is not replayed, with file and line. */
  readonly unsafeCalls: readonly string[]
}

const MAX_LISTED_RUNS = 100
const KEYS_PER_SNAPSHOT = 200
const UNDER_WAY: ReadonlySet<unknown> = new Set<RunStatus>(['queued', 'running', 'stuck'])

/**
 * Replays each stored run that is under way against this code, as a node would after a deployment. It runs no step, and
 * only reads the store. Rejects with InvalidCall, or with StoreUnusable or StoreUnavailable if it cannot read the
 * store. In PostgreSQL, it needs only `usage` on the schema and `select` on its tables.
 */
export async function replayRuns<Input>(
  workflow: Startable<Input, unknown>,
  options: ReplayOptions,
): Promise<ReplayReport> {
  const definition = definitionOf(workflow)
  if (definition === undefined)
    throw new InvalidCall(
      `replayRuns: ${describeValue(workflow)} is not a workflow; pass what workflow() returned, without sharded()`,
    )
  const kind: unknown = options?.store?.kind
  if (kind !== 'sqlite' && kind !== 'postgres')
    throw new InvalidCall('replayRuns needs the option store: sqlite(path) or postgres(url)')
  checkOptions('replayRuns', options, { store: 'any', group: 'name', onStuck: 'function' })
  const store = await ReadOnlyStore.open(options.store)
  const stopTaking = onStrayRejection(reason => takeHarmless({ asyncContext } as Platform, reason))
  try {
    return await intercepting(() => new Replayer(definition, options).replayAll(store))
  } finally {
    stopTaking()
    store.close()
  }
}

class Replayer {
  readonly #group: string
  readonly #version: number
  readonly #run: WorkflowFunction
  readonly #onStuck: (run: StuckRun) => void
  readonly #decode: (text: JsonText) => unknown = inertDecoder()
  readonly #unsafeCalls = new Set<string>()
  readonly #stuck: StuckRun[] = []
  #checked = 0
  #stuckCount = 0

  constructor({ name, version = 1, run }: AnyDefinition, { group = name, onStuck = () => {} }: ReplayOptions) {
    this.#group = group
    this.#version = version
    this.#run = reportingReads(run, this.#unsafeCalls)
    this.#onStuck = onStuck
  }

  async replayAll(store: ReadOnlyStore): Promise<ReplayReport> {
    let after: string | undefined
    do {
      after = await store.snapshot(reads => this.#replayPage(reads, after))
      await nextEventLoopTurn() // SQLite's reads never yield
    } while (after !== undefined)
    const unsafeCalls = [...this.#unsafeCalls]
    return { checked: this.#checked, stuckCount: this.#stuckCount, stuck: this.#stuck, unsafeCalls }
  }

  /** Returns the key after which the next page starts, if there is one. */
  async #replayPage(store: StoreReads, after: string | undefined): Promise<string | undefined> {
    // a listing for each status would miss a run that changes its status meanwhile
    const { items, more } = await store.keys({ group: this.#group, after, limit: KEYS_PER_SNAPSHOT })
    for (const listed of items) {
      if (!UNDER_WAY.has(listed.status)) continue
      this.#checked++
      const why = await this.#whyStuck(store, listed)
      if (why === undefined) continue
      const run = { key: listed.key, version: listed.version, status: listed.status as RunStatus, why }
      if (++this.#stuckCount <= MAX_LISTED_RUNS) this.#stuck.push(run)
      this.#onStuck(run)
    }
    return more ? items.at(-1)?.key : undefined
  }

  async #whyStuck(store: StoreReads, { key, version }: ListedKey): Promise<string | undefined> {
    if (version > this.#version) return `the run has version ${version}, and this code has version ${this.#version}`
    const id = { group: this.#group, key }
    const stored = await store.peek(id)
    const rows = await readRows(page => store.rows(page), { ...id, limit: Infinity })
    let state: RunState
    let journal: Journal
    try {
      state = this.#decode(stored!.state) as RunState
      journal = readJournal(rows, this.#decode)
    } catch (error) {
      return `its journal cannot be read: ${describeError(error)}`
    }
    if (state.isTerminated) return undefined // it ends without its code
    // the entries are those of a run that is over
    if (state.isRewinding) journal = { ...journal, ended: [], open: [] }
    const beganAt = state.beganAt ?? state.startedAt!
    const facts = {
      id: state.id,
      key,
      version,
      beganAt,
      firstBeganAt: state.firstBeganAt ?? beganAt,
      asyncContext,
      deterministicGlobals,
      seedAt: (moment: Moment) => seedOfMoment(state.seed ?? state.id, moment),
      isCancelled: () => state.isCancelled === true,
    }
    return (await tryOut(facts, this.#run, journal, afterMicrotasks)).mismatch
  }
}
