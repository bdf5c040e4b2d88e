// Checks one thread's connection to the store, by a small read. The store's own health is not enough: it learns nothing
// while nobody calls the store, and cannot be read while the store's thread hangs.
//
// Invariants:
// - A check takes SILENT_AFTER_MS + SHORT_WAIT_MS at most, and twice SHORT_WAIT_MS once the store is known to fail.
// - One read is under way at a time, so checks do not pile up before a store that hangs.
import { messageOf } from '../../core/errors.ts'
import { withTimeout } from '../../core/timeout.ts'
import type { StoreConnection } from '../../core/platform.ts'
import { PROBE_KEY } from '../../store/health.ts'
import type { StoreDiagnosis } from '../../store/service.ts'
import { SharedResults } from '../questions/shared-results.ts'
import { withoutLogins } from '../value-text.ts'
import type { LinkRow } from '../views.ts'
import type { ProbedThread } from './thread.ts'

/** A store that has not answered a read for this long counts as down. */
const SILENT_AFTER_MS = 1_500
const SHORT_WAIT_MS = 200
/** How long the outcome of a read is reused. */
const MAX_READ_AGE_MS = 500
/** How long a failed read shortens the wait for the next one. */
const MAX_FAILURE_AGE_MS = 5_000

export interface StoreStatus {
  readonly link: LinkRow
  /** Why the store cannot be read. It may be null while the link is down, as a full disk fails only writes. */
  readonly readError: string | null
}

export class StoreLink {
  readonly #core: ProbedThread
  readonly #reads = new SharedResults(MAX_READ_AGE_MS)
  readonly #diagnoses = new SharedResults(0)
  #diagnosis: StoreDiagnosis | undefined
  /** When the read that is under way has started. */
  #readingSince: number | undefined
  /** The error of the last read, and when that has ended. */
  #failure: { readonly message: string; readonly at: number } | undefined

  constructor(core: ProbedThread) {
    this.#core = core
  }

  /** Returns undefined unless the store is open, or the program has named it. */
  async check(): Promise<StoreStatus | undefined> {
    const { platform, storeClient } = this.#core
    const { store } = platform
    if (store === undefined || (store.isInDataDir && storeClient === undefined)) return undefined
    if (platform.now() - (this.#failure?.at ?? 0) > MAX_FAILURE_AGE_MS) this.#failure = undefined
    const read = this.#reads.get('', () => this.#read(store))
    await this.#waitFor(read, this.#failure === undefined ? SILENT_AFTER_MS - this.#silenceMs : 0)
    await this.#waitFor(
      this.#diagnoses.get('', () => this.#diagnose(store)),
      0,
    )
    return this.#status(store)
  }

  #status({ file }: StoreConnection): StoreStatus {
    const { health, failedAt } = this.#diagnosis ?? {}
    const location = health?.location ?? file ?? 'PostgreSQL'
    const silence = `the store at ${location} has not answered for ${Math.round(this.#silenceMs / 1_000)} s`
    const readError = this.#failure?.message ?? (this.#silenceMs >= SILENT_AFTER_MS ? silence : null)
    const message = readError ?? health?.lastError
    const at = readError === null ? (failedAt ?? health?.since) : undefined
    const lastError =
      message === undefined ? null : { at: at ?? this.#core.platform.wall(), message: withoutLogins(message) }
    return {
      link: { kind: 'store', location, up: readError === null && health?.state !== 'down', lastError },
      readError,
    }
  }
  get #silenceMs(): number {
    return this.#readingSince === undefined ? 0 : this.#core.platform.now() - this.#readingSince
  }

  async #read(store: StoreConnection): Promise<void> {
    const { platform } = this.#core
    const peek = (): Promise<unknown> => store.call('peek', [PROBE_KEY])
    this.#readingSince = platform.now()
    // The first attempt may meet a connection that a restart of the server has broken.
    this.#failure = await peek()
      .catch(peek)
      .then(
        () => undefined,
        (error: unknown) => ({ message: messageOf(error), at: platform.now() }),
      )
    this.#readingSince = undefined
  }
  async #diagnose(store: StoreConnection): Promise<void> {
    this.#diagnosis = (await store.call('diagnose', []).catch(() => this.#diagnosis)) as StoreDiagnosis | undefined
  }
  #waitFor(work: Promise<void>, ms: number): Promise<void> {
    return withTimeout(this.#core, Math.max(ms, SHORT_WAIT_MS), work)
  }
}
