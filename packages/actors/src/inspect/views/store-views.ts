// The views and actions of the store: persistent keys, their messages, and the runs of workflows.
//
// Invariants:
// - Lists are pages by key. Only the counts read all keys, and they are shared for longer the longer they take.
// - A store that is down makes a view incomplete, and an action fail.
import type { MessageId } from '../../store/contract.ts'
import { discardThroughActor, nameOfKey } from '../actions/actor-actions.ts'
import { type ActionInput, type Done, InspectError } from '../api.ts'
import type { Cluster } from '../questions/cluster.ts'
import { DEFAULT_LIMIT } from '../inputs.ts'
import { RUN_STATUSES } from '../probe/runs.ts'
import type { FoundWire } from '../probe/search.ts'
import type { StuckRun, Symptoms } from '../problems/problems.ts'
import type { Answered, Ask, StoreReader } from '../questions/store-reader.ts'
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
  View,
} from '../views.ts'

/** How long the view `problems` waits for the store. Its other problems must not wait long. */
const SICK_TIMEOUT_MS = 2_000
/** How many pages of messages one view reads in search of reminders. */
const MAX_FILTERED_PAGES = 5
const NOT_SEARCHED = { next: null, searchable: [], incomplete: null }

/** Where a page starts. `key` is the cursor within the list of `group` and `status`, and empty at its start. */
type Position = KeyTarget & { readonly status?: string; readonly now?: unknown }
type SickKeys = Pick<Symptoms, 'stuckRuns' | 'failing' | 'troubles' | 'storedGroups'>
type Taken<V> = Promise<Omit<V, 'at'>>

export class StoreViews {
  readonly #cluster: Cluster
  readonly #maxChars: number
  readonly #reader: StoreReader

  /** `maxChars` is 0 if values may not be shown. */
  constructor(cluster: Cluster, reader: StoreReader, maxChars: number) {
    this.#cluster = cluster
    this.#maxChars = maxChars
    this.#reader = reader
  }
  refresh(): void {
    this.#reader.refresh()
  }

  stored(): Taken<StoredView> {
    return this.#reader.read<Pick<StoredView, 'store' | 'groups'>>({ store: null, groups: [] }, async (ask, opened) => {
      const counts = await ask('storedCounts', null)
      const names = [...new Set([...counts.map(({ group }) => group), ...opened])].toSorted()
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

  keys({ after, ...query }: KeysQuery): Taken<KeysView> {
    const last = cursorOf<Position>(after, 'key')
    return this.#reader.read<Omit<KeysView, keyof View>>({ keys: [], ...NOT_SEARCHED }, async ask => {
      const { rows, ...rest } = await this.#search(ask, query, last)
      return { keys: rows, ...rest }
    })
  }

  /** A cursor keeps the time of its first page, so that `endedAt>-2h` means the same on all. */
  async #search(ask: Ask, query: Omit<KeysQuery, 'after'>, last: Position | undefined): Promise<FoundWire> {
    const { group, status, limit = DEFAULT_LIMIT } = query
    const now = Number(last?.now ?? this.#cluster.clock.wall())
    const search = { ...query, limit, now, after: last?.key || undefined, showsState: this.#maxChars > 0 }
    const found = await ask('searchKeys', search, group)
    return { ...found, next: found.next && JSON.stringify({ group, status, key: found.next, now: query.where && now }) }
  }

  /** Returns what is stored of a key, which may also be given as `{ actor: 'group/key' }`. */
  key(target: Target): Promise<Answered<{ key: StoredKey | null }>> {
    return this.#reader.read<{ key: StoredKey | null }>({ key: null }, async (ask, groups) => {
      const found = 'group' in target ? target : keyNamed(target.actor, groups)
      return { key: found === undefined ? null : await ask('storedKey', { ...found, maxChars: this.#maxChars }) }
    })
  }

  messages({ group, key, only, after, limit = DEFAULT_LIMIT }: MessagesQuery): Taken<MessagesView> {
    if (key !== undefined && group === undefined)
      throw new InspectError('bad-request', 'view messages: key needs a group')
    let last = cursorOf<MessageId>(after, 'group', 'key', 'name')
    return this.#reader.read<Pick<MessagesView, 'messages' | 'next'>>({ messages: [], next: null }, async ask => {
      const messages: MessageRow[] = []
      for (let page = 0; page < MAX_FILTERED_PAGES && messages.length < limit; page++) {
        const query = { group, key, failing: only === 'failing', after: last, limit: limit - messages.length }
        const { items, more } = await ask('storedMessages', { query, maxChars: this.#maxChars })
        // A workflow's hidden reminders only wake its runs.
        messages.push(...items.filter(one => only !== 'reminders' || (one.kind === 'reminder' && one.handler !== null)))
        if (!more || items.length === 0) return { messages, next: null }
        last = idOf(items.at(-1)!)
      }
      return { messages, next: JSON.stringify(last) }
    })
  }

  runs({ group, status, where, after, limit = DEFAULT_LIMIT }: RunsQuery): Taken<RunsView> {
    if (status !== undefined && !RUN_STATUSES.includes(status))
      throw new InspectError('bad-request', `view runs: status must be one of ${RUN_STATUSES.join(', ')}`)
    if (where !== undefined && group === undefined)
      throw new InspectError('bad-request', 'name the workflow whose runs are to be searched')
    const last = cursorOf<Position>(after, 'group', 'key')
    return this.#reader.read<Omit<RunsView, keyof View>>({ counts: [], runs: [], ...NOT_SEARCHED }, async ask => {
      const counts = (await ask('storedCounts', null)).filter(isRun) as RunsView['counts']
      // The counts may be seconds old, so all statuses are read, whatever they say.
      const groups = group === undefined ? [...new Set(counts.map(one => one.group))].toSorted() : [group]
      const lists = ((status ?? where) === undefined ? RUN_STATUSES : [status]).flatMap(one =>
        groups.map(name => ({ group: name, ...(one && { status: one }), ...(where && { where }) })),
      )
      const { rows, searchable, ...rest } = await this.#searchInTurn(ask, lists, limit, last)
      return {
        counts,
        runs: rows.filter(isRun) as RunRow[],
        searchable: group === undefined ? [] : searchable,
        ...rest,
      }
    })
  }

  /** Fills a page from one list after the other. */
  async #searchInTurn(ask: Ask, lists: KeysQuery[], limit: number, last: Position | undefined): Promise<FoundWire> {
    const first = lists.findIndex(({ group, status }) => group === last?.group && status === last.status)
    let page: FoundWire = { rows: [], ...NOT_SEARCHED }
    for (const list of lists.slice(Math.max(0, first))) {
      const room = limit - page.rows.length
      const found = await this.#search(ask, { ...list, limit: room || 1 }, list === lists[first] ? last : undefined)
      if (found.rows.length > room) return { ...page, next: JSON.stringify({ ...list, key: '' }) }
      page = { ...found, rows: [...page.rows, ...found.rows] }
      if (page.next !== null) break
    }
    return page
  }

  run({ group, key }: KeyTarget): Taken<RunView> {
    return this.#reader.read<Pick<RunView, 'run'>>({ run: null }, async ask => {
      return { run: await ask('run', { group, key, maxChars: this.#maxChars }) }
    })
  }

  /** Returns the first stuck runs and failing messages, and the trouble of each group. */
  sick(limit: number): Promise<Answered<SickKeys>> {
    const read = async (ask: Ask, groups: readonly string[]): Promise<SickKeys> => {
      const stuck = groups.map(async group => {
        const { items } = await ask('storedKeys', { group, status: 'stuck', limit })
        const withReason = async ({ key }: { key: string }): Promise<StuckRun> => {
          return { group, key, reason: (await ask('runSummary', { group, key }))?.reason ?? null }
        }
        return await Promise.all(items.map(withReason))
      })
      const failing = ask('storedMessages', { query: { failing: true, limit }, maxChars: 0 })
      const ofGroups = Promise.all(groups.map(group => ask('trouble', { group }, group)))
      const names = ask('storedGroups', null)
      const [{ items }, troubles, stored, ...stuckRuns] = await Promise.all([failing, ofGroups, names, ...stuck])
      return { stuckRuns: stuckRuns.flat(), failing: items, troubles, storedGroups: stored }
    }
    return this.#reader.read({ stuckRuns: [], failing: [], troubles: [], storedGroups: [] }, read, SICK_TIMEOUT_MS)
  }

  async retry(message: MessageTarget): Promise<Done> {
    const ask = await this.#reader.asker()
    if (!(await ask('retryMessage', idOf(message)))) throw notFailing(message)
    return { message: `The message to ${nameOfKey(message)} is tried again.` }
  }
  async discard({ force, ...message }: ActionInput<'discard'>): Promise<Done> {
    if (await this.#trySkipFailingEvent(message))
      return { message: `Event ${message.name} is set aside, unless an attempt that has started succeeds.` }
    const [ask, name] = [await this.#reader.asker(), nameOfKey(message)]
    if (force === true) {
      if (!(await ask('deleteMessage', message)))
        throw new InspectError('not-found', `${name} has no stored message of that name`)
      return { message: `The message to ${name} is deleted. An attempt that has started may still take effect.` }
    }
    // A misspelt key must not be started.
    const { items } = await ask('storedMessages', {
      query: { ...keyOf(message), failing: true, limit: 1 },
      maxChars: 0,
    })
    const outcome = items.length === 0 ? 'not-failing' : await discardThroughActor(this.#cluster, message)
    if (outcome === 'not-failing') throw notFailing(message)
    if (outcome === 'busy')
      throw new InspectError('failed', `${name} is handling the message now, or is restarting: nothing is discarded`)
    if (outcome.nextAt === null) return { message: `The message to ${name} is discarded.` }
    const next = new Date(outcome.nextAt).toISOString()
    return { message: `The reminder of ${name} skips its missed times, and is due again at ${next}.` }
  }
  /** Skips the durable event on which a reader keeps failing. False if the target names no such reader and event. */
  async #trySkipFailingEvent({ group, key, name: number }: MessageTarget): Promise<boolean> {
    const event = { reader: group, number }
    const { answers } = key === '' ? await this.#cluster.askAll('readers', null) : { answers: [] }
    const places = answers.filter(({ value }) =>
      value.some(({ failing }) => failing?.reader === group && failing.number === number),
    )
    await Promise.all(places.map(place => this.#cluster.askOne(place, 'setAside', event)))
    return places.length > 0
  }
}

const isRun = ({ status }: { readonly status: string | null }): boolean => RUN_STATUSES.includes(status ?? '')
const keyOf = ({ group, key }: KeyTarget): KeyTarget => ({ group, key })
const notFailing = (message: MessageTarget): InspectError =>
  new InspectError(
    'not-found',
    `${nameOfKey(message)} has no failing message of that name; an attempt may have succeeded`,
  )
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
