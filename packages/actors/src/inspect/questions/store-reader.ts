// Chooses the thread of the cluster that reads the store for an inspector, and limits how long a view waits for it.
//
// Invariants:
// - It prefers a thread that reaches the store, and then one of this node. So the node that serves needs no store of its
//   own, and no working link to it.
// - A store that is known to be silent gets no query, so watchers add nothing to its trouble.
// - A view that lacks the store's part has an entry in `unanswered`.
import { messageOf } from '../../core/errors.ts'
import { describeUnanswered, InspectError } from '../api.ts'
import type { AnswerTo, ArgsOf, Cluster, ProbeQuestion, ThreadPlace } from './cluster.ts'
import { SharedResults } from './shared-results.ts'
import { withoutLogins } from '../value-text.ts'
import type { Unanswered } from '../views.ts'

/** How long all queries of one view or action may take together. */
const STORE_TIMEOUT_MS = 5_000
const MAX_CHOICE_AGE_MS = 900

/** With a `group`, it prefers a thread that has spawned that group, as only such a one keeps its index complete. */
export type Ask = <Q extends ProbeQuestion>(name: Q, args: ArgsOf<Q>, group?: string) => Promise<AnswerTo<Q>>
export type Answered<T> = T & { readonly unanswered: readonly Unanswered[] }

interface Reader extends ThreadPlace {
  readonly error: string | null
  readonly spawnerOf: (group: string | undefined) => ThreadPlace | undefined
}
interface Choice {
  /** Undefined if no thread that has answered has a store. `error` says why even this thread cannot read it. */
  readonly reader: Reader | undefined
  /** The groups of persistent actors that some node has opened. */
  readonly groups: readonly string[]
  readonly unanswered: readonly Unanswered[]
}

export class StoreReader {
  readonly #cluster: Cluster
  readonly #choices = new SharedResults(MAX_CHOICE_AGE_MS)

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }
  refresh(): void {
    this.#choices.clear()
  }

  /** Reads for a view. Returns `empty` if the cluster has no store, or that does not answer. */
  async read<T>(
    empty: T,
    read: (ask: Ask, groups: readonly string[]) => Promise<T>,
    timeoutMs = STORE_TIMEOUT_MS,
  ): Promise<Answered<T>> {
    const { reader, groups, unanswered } = await this.#choose()
    if (reader === undefined) return { ...empty, unanswered }
    try {
      return { ...(await read(this.#asker(reader, timeoutMs), groups)), unanswered: [] }
    } catch (error) {
      if (error instanceof InspectError && error.code === 'bad-request') throw error
      const { node, thread } = reader
      return { ...empty, unanswered: [{ node, thread, why: 'store', detail: messageOf(error) }] }
    }
  }

  /** Returns the function by which an action asks. Rejects with InspectError if there is no store. */
  async asker(timeoutMs = STORE_TIMEOUT_MS): Promise<Ask> {
    const { reader, unanswered } = await this.#choose()
    if (reader !== undefined) return this.#asker(reader, timeoutMs)
    if (unanswered.length === 0) throw new InspectError('not-found', 'no node has a store')
    throw new InspectError('unanswered', `no store was found, but ${unanswered.map(describeUnanswered).join('; ')}`)
  }

  #asker({ error, spawnerOf, ...reader }: Reader, timeoutMs: number): Ask {
    const until = performance.now() + timeoutMs
    return async <Q extends ProbeQuestion>(name: Q, args: ArgsOf<Q>, group?: string): Promise<AnswerTo<Q>> => {
      const place = spawnerOf(group) ?? reader
      if (error !== null) throw new InspectError('failed', withoutLogins(error))
      try {
        // One ms more, as a timer may fire that much early.
        return await this.#cluster.askOne(place, name, args, Math.max(0, Math.ceil(until - performance.now())) + 1)
      } catch (cause) {
        if (performance.now() < until) throw cause
        throw new InspectError('unanswered', `the store has not answered within ${timeoutMs / 1_000} s`, { cause })
      }
    }
  }
  #choose(): Promise<Choice> {
    return this.#choices.get('', async () => {
      const { answers, unanswered } = await this.#cluster.askAll('storeAccess', null)
      const score = ({ node, thread, value: { rank, error } }: (typeof answers)[number]): number =>
        8 * rank + (error === null ? 4 : 0) + (node === this.#cluster.node ? 2 : 0) + (thread === 0 ? 0 : 1)
      const able = answers.filter(({ value }) => value.rank > 0).toSorted((a, b) => score(b) - score(a))
      const [best] = able
      const spawnerOf: Reader['spawnerOf'] = group => {
        const found = able.find(({ value }) => value.error === null && value.spawned.includes(group!))
        return found && { node: found.node, thread: found.thread }
      }
      return {
        reader: best && { node: best.node, thread: best.thread, error: best.value.error, spawnerOf },
        groups: [...new Set(answers.flatMap(({ value }) => value.groups))].toSorted(),
        unanswered,
      }
    })
  }
}
