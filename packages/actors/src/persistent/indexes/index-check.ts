// Decides whether an answer is complete although other definitions have computed some of its fields: it computes those
// again. Definitions may differ and still give equal fields, as when a bundler has rewritten the code of one thread.
//
// Invariants:
// - It compares the states of the very moment of the query. Agreement on some states proves nothing about later ones.
// - It writes nothing.
import type { CheckedAnswer, IndexedKey, QueryCheck } from '../../store/index-contract.ts'
import type { PersistentThread } from '../thread.ts'
import { areEqual, type Indexer, repairOf } from './indexer.ts'

export const MAX_CHECKED_KEYS = 5_000
const PAGE_KEYS = 200
const MAX_WAIT_MS = 2_000
const RETRY_AFTER_MS = 5_000

export type CheckedQuery<T> = (check: QueryCheck) => Promise<CheckedAnswer<T> | null>
/** The code of the thread that asks. */
export interface Reader {
  readonly indexer: Indexer
  readonly init: unknown
}

export class IndexCheck {
  readonly #thread: PersistentThread
  readonly #group: string
  #queue: Promise<unknown> = Promise.resolve()
  #retryAt = -Infinity

  constructor(thread: PersistentThread, group: string) {
    this.#thread = thread
    this.#group = group
  }

  /** For an index that has the reader's definition. Returns the answer if it is complete, or else null. */
  async staleKeys<T>(query: CheckedQuery<T>, definition: string, reader: Reader): Promise<T | null> {
    return await this.#confirmed(await query({ definition, maxKeys: MAX_CHECKED_KEYS }), reader)
  }

  /** The same for any other definition. That is expensive, so queries take turns, and pause after a failure. */
  async allKeys<T>(query: CheckedQuery<T>, reader: Reader): Promise<T | null> {
    const { core } = this.#thread
    const deadline = core.platform.now() + MAX_WAIT_MS
    const turn = this.#queue.then(async () => {
      const now = core.platform.now()
      if (now < this.#retryAt || now > deadline) return null
      const answer = await this.#confirmed(await query({ definition: null, maxKeys: MAX_CHECKED_KEYS }), reader)
      if (answer === null) this.#retryAt = core.platform.now() + RETRY_AFTER_MS
      return answer
    })
    this.#queue = turn.catch(() => {})
    return await core.noted(turn, 'the store')
  }

  async #confirmed<T>(checked: CheckedAnswer<T> | null, { indexer, init }: Reader): Promise<T | null> {
    if (checked === null) return null
    const agrees = async (item: IndexedKey): Promise<boolean> => {
      const repair = await repairOf(item, { thread: this.#thread, group: this.#group, indexer, init })
      return repair?.error === null && areEqual(item.fields, repair.fields)
    }
    for (let at = 0; at < checked.unconfirmed.length; at += PAGE_KEYS) {
      if (at > 0) await this.#thread.core.sleep(0) // leaves room for turns
      if ((await Promise.all(checked.unconfirmed.slice(at, at + PAGE_KEYS).map(agrees))).includes(false)) return null
    }
    return checked.answer
  }
}
