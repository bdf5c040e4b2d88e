// The views and actions of the store: persistent keys, their messages, and the runs of workflows.
//
// Invariants:
// - One thread of the cluster reads the store: one that uses it already, on this node if possible. So the node that
//   serves needs no store of its own.
// - Lists are pages by key. Only the counts read all keys, and they are shared for longer the longer they take.
// - A store that is down makes a view incomplete, and an action fail.
import { messageOf } from '../core/errors.ts'
import type { KeyCount, MessageId } from '../store/contract.ts'
import { callHandler, nameOfKey } from './actor-actions.ts'
import { type ActionInput, type Done, InspectError } from './api.ts'
import type { AnswerTo, ArgsOf, Cluster, ProbeQuestion, ThreadPlace } from './cluster.ts'
import { DEFAULT_LIMIT } from './inputs.ts'
import { RUN_STATUSES } from './probe/runs.ts'
import type { StuckRun } from './problems.ts'
import { SharedResults } from './shared-results.ts'
import type {
  KeysQuery,
  KeysView,
  KeyTarget,
  MessageRow,
  MessagesQuery,
  MessagesView,
  MessageTarget,
  RunRow,
  RunsQuery,
  RunsView,
  RunView,
  StoredGroupRow,
  StoredKey,
  StoredView,
  Target,
  Unanswered,
} from './views.ts'

const STORE_TIMEOUT_MS = 5_000
const MIN_SHARED_MS = 900
const MAX_SHARED_MS = 30_000
/** How many pages of messages one view reads in search of reminders. */
const MAX_FILTERED_PAGES = 5
/** Enough to tell `true` from `false` in a run's reply. */
const BOOLEAN_CHARS = 5

type Ask = <Q extends ProbeQuestion>(name: Q, args: ArgsOf<Q>) => Promise<AnswerTo<Q>>
type Answered<T> = T & { readonly unanswered: readonly Unanswered[] }
type Taken<V> = Promise<Omit<V, 'at'>>

export class StoreViews {
  readonly #cluster: Cluster
  readonly #maxChars: number
  readonly #readers = new SharedResults(MIN_SHARED_MS)
  readonly #counts = new SharedResults(MIN_SHARED_MS, MAX_SHARED_MS)

  /** `maxChars` is 0 if values may not be shown. */
  constructor(cluster: Cluster, maxChars: number) {
    this.#cluster = cluster
    this.#maxChars = maxChars
  }
  refresh(): void {
    this.#readers.clear()
    this.#counts.clear()
  }

  stored(): Taken<StoredView> {
    return this.#read<Pick<StoredView, 'store' | 'groups'>>({ store: null, groups: [] }, async ask => {
      const [counts, running] = await Promise.all([this.#countKeys(ask), this.#persistentGroups()])
      const names = [...new Set([...counts.map(({ group }) => group), ...running])].toSorted()
      const { store, statistics } = await ask('storeStatistics', { groups: names })
      const groups = names.map((group): StoredGroupRow => {
        const own = counts.filter(one => one.group === group && one.status?.startsWith('~') !== true)
        const statuses = own.flatMap(({ status, count }) => (status === null ? [] : [{ status, count }]))
        const { failing = 0, backlogMs = null } = statistics.find(one => one.group === group) ?? {}
        const keys = own.reduce((total, { count }) => total + count, 0)
        return { group, workflow: statuses.some(isRun), keys, statuses, failing, backlogMs }
      })
      return { store, groups }
    })
  }

  keys({ group, status, after, limit = DEFAULT_LIMIT }: KeysQuery): Taken<KeysView> {
    const last = cursorOf<{ key: string }>(after, 'key')
    return this.#read<Pick<KeysView, 'keys' | 'next'>>({ keys: [], next: null }, async ask => {
      const { items, more } = await ask('storedKeys', { group, status, after: last?.key, limit })
      const keys = items.filter(one => one.status?.startsWith('~') !== true).map(one => ({ group, ...one }))
      return { keys, next: more ? JSON.stringify({ key: items.at(-1)!.key }) : null }
    })
  }

  /** Returns what is stored of a key, which may also be given as `{ actor: 'group/key' }`. */
  key(target: Target): Promise<Answered<{ key: StoredKey | null }>> {
    return this.#read<{ key: StoredKey | null }>({ key: null }, async ask => {
      const found = 'group' in target ? target : keyNamed(target.actor, await this.#persistentGroups())
      return { key: found === undefined ? null : await ask('storedKey', { ...found, maxChars: this.#maxChars }) }
    })
  }

  messages({ group, key, only, after, limit = DEFAULT_LIMIT }: MessagesQuery): Taken<MessagesView> {
    if (key !== undefined && group === undefined)
      throw new InspectError('bad-request', 'view messages: key needs a group')
    let last = cursorOf<MessageId>(after, 'group', 'key', 'name')
    return this.#read<Pick<MessagesView, 'messages' | 'next'>>({ messages: [], next: null }, async ask => {
      const messages: MessageRow[] = []
      for (let page = 0; page < MAX_FILTERED_PAGES && messages.length < limit; page++) {
        const query = { group, key, failing: only === 'failing', after: last, limit: limit - messages.length }
        const { items, more } = await ask('storedMessages', { query, maxChars: this.#maxChars })
        // A workflow's hidden reminders only wake its runs.
        messages.push(
          ...items.filter(one => only !== 'reminders' || (one.kind === 'reminder' && !one.handler?.startsWith('~'))),
        )
        if (!more || items.length === 0) return { messages, next: null }
        last = idOf(items.at(-1)!)
      }
      return { messages, next: JSON.stringify(last) }
    })
  }

  runs({ group, status, after, limit = DEFAULT_LIMIT }: RunsQuery): Taken<RunsView> {
    if (status !== undefined && !RUN_STATUSES.includes(status))
      throw new InspectError('bad-request', `view runs: status must be one of ${RUN_STATUSES.join(', ')}`)
    const last = cursorOf<Omit<RunRow, 'version'>>(after, 'status', 'group', 'key')
    return this.#read<Pick<RunsView, 'counts' | 'runs' | 'next'>>({ counts: [], runs: [], next: null }, async ask => {
      const counts = (await this.#countKeys(ask)).filter(isRun) as RunsView['counts']
      // The counts may be seconds old, so all statuses are read, whatever they say.
      const groups = group === undefined ? [...new Set(counts.map(one => one.group))].toSorted() : [group]
      const lists = (status === undefined ? RUN_STATUSES : [status]).flatMap(one =>
        groups.map(name => ({ status: one, group: name })),
      )
      const first = Math.max(
        0,
        lists.findIndex(one => one.status === last?.status && one.group === last.group),
      )
      const runs: RunRow[] = []
      for (const list of lists.slice(first)) {
        const from = list.status === last?.status && list.group === last.group ? last.key : undefined
        const { items } = await ask('storedKeys', { ...list, after: from, limit: limit + 1 - runs.length })
        runs.push(...items.map(({ key, version }) => ({ ...list, key, version })))
        if (runs.length > limit) return { counts, runs: runs.slice(0, limit), next: JSON.stringify(runs[limit - 1]) }
      }
      return { counts, runs, next: null }
    })
  }

  run({ group, key }: KeyTarget): Taken<RunView> {
    return this.#read<Pick<RunView, 'run'>>({ run: null }, async ask => {
      return { run: await ask('run', { group, key, maxChars: this.#maxChars }) }
    })
  }

  /** Returns the first stuck runs and failing messages, without counting any keys. */
  sick(limit: number): Promise<Answered<{ stuckRuns: StuckRun[]; failing: readonly MessageRow[] }>> {
    return this.#read({ stuckRuns: [] as StuckRun[], failing: [] as readonly MessageRow[] }, async ask => {
      const stuck = (await this.#persistentGroups()).map(async group => {
        const { items } = await ask('storedKeys', { group, status: 'stuck', limit })
        const withReason = async ({ key }: { key: string }): Promise<StuckRun> => {
          return { group, key, reason: (await ask('runSummary', { group, key }))?.reason ?? null }
        }
        return await Promise.all(items.map(withReason))
      })
      const failing = ask('storedMessages', { query: { failing: true, limit }, maxChars: 0 })
      const [{ items }, ...stuckRuns] = await Promise.all([failing, ...stuck])
      return { stuckRuns: stuckRuns.flat(), failing: items }
    })
  }

  async retry(message: MessageTarget): Promise<Done> {
    await this.#changeMessage('retryMessage', message)
    return { message: `The message to ${nameOfKey(message)} is tried again.` }
  }
  async discard(message: MessageTarget): Promise<Done> {
    await this.#changeMessage('discardMessage', message)
    return { message: `The message to ${nameOfKey(message)} is discarded.` }
  }
  resume(run: KeyTarget): Promise<Done> {
    return this.#callRun(run, 'resume', [], 'tries again', 'it is not stuck')
  }
  cancel({ force, ...run }: ActionInput<'cancel'>): Promise<Done> {
    if (force === true) return this.#callRun(run, 'terminate', [], 'has ended, and nothing is undone', 'it has ended')
    return this.#callRun(run, 'cancel', [], 'is cancelled, and undoes its steps', 'it has ended, or is ending')
  }
  signal({ name, value, ...run }: ActionInput<'signal'>): Promise<Done> {
    return this.#callRun(
      run,
      'signal',
      value === undefined ? [name] : [name, value],
      `has the signal ${name}`,
      'it has ended',
    )
  }

  async #changeMessage(question: 'retryMessage' | 'discardMessage', message: MessageTarget): Promise<void> {
    const ask = await this.#askerOrThrow()
    if (!(await ask(question, idOf(message))))
      throw new InspectError('not-found', `${nameOfKey(message)} has no failing message of that name`)
  }
  async #callRun(
    { group, key }: KeyTarget,
    handler: string,
    args: unknown[],
    done: string,
    whyNot: string,
  ): Promise<Done> {
    const [target, name] = [{ group, key }, nameOfKey({ group, key })]
    const ask = await this.#askerOrThrow()
    // Any other actor may have a handler of the same name, and a misspelt key would be started.
    if ((await ask('runSummary', target)) === null) throw new InspectError('not-found', `there is no run ${name}`)
    const { text } = await callHandler(this.#cluster, target, handler, args, BOOLEAN_CHARS)
    if (text !== 'true') throw new InspectError('failed', `${handler} does nothing to the run ${name}: ${whyNot}`)
    return { message: `The run ${name} ${done}.` }
  }

  /** Reads from the store. Returns `empty` if the cluster has none, or it does not answer. */
  async #read<T>(empty: T, read: (ask: Ask) => Promise<T>): Promise<Answered<T>> {
    const { place, unanswered } = await this.#reader()
    if (place === undefined) return { ...empty, unanswered }
    try {
      return { ...(await read(this.#asker(place))), unanswered: [] }
    } catch (error) {
      if (error instanceof InspectError && error.code === 'bad-request') throw error
      return {
        ...empty,
        unanswered: [
          { node: place.node, thread: place.thread, why: 'failed', detail: `the store: ${messageOf(error)}` },
        ],
      }
    }
  }
  async #askerOrThrow(): Promise<Ask> {
    const { place } = await this.#reader()
    if (place === undefined) throw new InspectError('not-found', 'no node that answers has a store')
    return this.#asker(place)
  }
  #asker(place: ThreadPlace): Ask {
    return (name, args) => this.#cluster.askOne(place, name, args, STORE_TIMEOUT_MS)
  }
  #reader(): Promise<{ place: ThreadPlace | undefined; unanswered: readonly Unanswered[] }> {
    return this.#readers.get('place', async () => {
      const { answers, unanswered } = await this.#cluster.askAll('storeRank', null)
      const score = ({ node, thread, value }: (typeof answers)[number]): number =>
        4 * value + (node === this.#cluster.node ? 2 : 0) + (thread === 0 ? 0 : 1)
      const [best] = answers.filter(({ value }) => value > 0).toSorted((a, b) => score(b) - score(a))
      return { place: best && { node: best.node, thread: best.thread }, unanswered }
    })
  }
  #countKeys(ask: Ask): Promise<KeyCount[]> {
    return this.#counts.get('', () => ask('storedCounts', null))
  }
  /** The groups of persistent actors that some node has opened. */
  #persistentGroups(): Promise<string[]> {
    return this.#readers.get('groups', async () => {
      const { answers } = await this.#cluster.askAll('shards', null)
      const tables = answers.flatMap(({ value }) => value.tables).filter(({ isPersistent }) => isPersistent)
      return [...new Set(tables.map(({ group }) => group))].toSorted()
    })
  }
}

const isRun = ({ status }: { readonly status: string | null }): boolean => RUN_STATUSES.includes(status ?? '')
const idOf = ({ group, key, name }: MessageId): MessageId => ({ group, key, name })

/** Splits `group/key`. Both may have slashes, so the longest group counts. */
function keyNamed(name: string, groups: readonly string[]): KeyTarget | undefined {
  const group = groups.findLast(one => name === one || name.startsWith(`${one}/`))
  return group === undefined ? undefined : { group, key: name.slice(group.length + 1) }
}

/** Reads the `next` of an earlier page, which has these fields as strings. */
function cursorOf<T>(after: string | undefined, ...fields: (keyof T & string)[]): T | undefined {
  if (after === undefined) return undefined
  try {
    const cursor = JSON.parse(after) as Record<string, unknown>
    if (fields.every(field => typeof cursor[field] === 'string')) return cursor as T
  } catch {
    // It is refused below.
  }
  throw new InspectError('bad-request', 'after must be the `next` of a page of the same view')
}
