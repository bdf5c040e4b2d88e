// One thread's access to the index of a group: queries, and whether their answers are complete.
//
// Invariants:
// - An answer is complete only if the index was so at the moment of the query, by this thread's code. A worker whose
//   code differs, as beside a bundle, takes the answer of its main thread.
// - Each call tries once, and rejects while the store is down. A query with `until` also rejects instead of a partial answer.
import { checkOptions } from '../../client/check-options.ts'
import { type BehaviorValue, persistence } from '../../core/behaviors/definition.ts'
import { InvalidCall } from '../../core/errors.ts'
import { receiver, type Sends } from '../../hosting/host.ts'
import type { FieldRange, IndexMatch, IndexQuery, IndexStatus } from '../../store/index-contract.ts'
import { decodeFields, typeOf, type ValueType } from '../../store/index-values.ts'
import { checkName, MAX_GROUP_BYTES } from '../../store/names.ts'
import type { FindOptions, FoundKeys, Incomplete } from './find-keys.ts'
import { type CheckedQuery, IndexCheck, MAX_CHECKED_KEYS, type Reader } from './index-check.ts'
import { IndexFiller, remainingOf } from './index-filler.ts'
import { cursorOf, indexQueryOf, QUERY_OPTIONS, rangesOf } from './index-query.ts'
import type { Indexer } from './indexer.ts'
import { PersistentThread } from '../thread.ts'

const CHECK_INTERVAL_MS = 5_000
/** No group has this name. It keeps the indexers that lack their group's init apart from those that commits use. */
const UNSPAWNED = ''

/** An index as operators see it. A field's type is `'null'` while no key has a value for it. */
export interface IndexDescription {
  readonly fields: Readonly<Record<string, ValueType>>
  readonly incomplete: Incomplete | undefined
}

/** A query as plain data: for a page of keys, or for the number of keys in some ranges. */
export type IndexRequest = ({ readonly page: IndexQuery } | { readonly ranges: readonly FieldRange[] }) & {
  /** Set if the query needs a complete answer: how long it may wait for the index to be repaired. */
  readonly waitMs?: number
}
/** The result of an index query. `answer` is undefined if it would be partial and the query has `waitMs`. */
type IndexResult<T> = [answer: T | undefined, incomplete: Incomplete | undefined]

/** Thrown if an index has no complete answer at the moment. The message says why. */
export class IndexIncomplete extends Error {}

export function groupIndex(by: Sends, group: string): GroupIndex {
  const thread = PersistentThread.of(receiver(by).core)
  return thread.indexes.get(group) ?? new GroupIndex(thread, checkName('the name of a group', group, MAX_GROUP_BYTES))
}

export class GroupIndex {
  readonly #thread: PersistentThread
  readonly #group: string
  /** Set if the program has spawned the group on this thread. Only such a thread knows the init, which a state may need. */
  #spawned: { readonly init: unknown } | undefined = undefined
  #filler: IndexFiller | undefined = undefined
  #checkAt = -Infinity
  readonly #typedFields = new Set<string>()

  constructor(thread: PersistentThread, group: string) {
    this.#thread = thread
    this.#group = group
  }

  /** Keeps the index complete from now on, also one that only an upgrade brings. */
  async maintain(init: unknown): Promise<void> {
    // A node may have hosted keys before the program had set its variables.
    if (this.#spawned === undefined) this.#thread.indexers.delete(this.#group)
    this.#spawned = { init }
    this.#thread.indexes.set(this.#group, this)
    await this.check()
  }

  /** Looks for stale keys, unless it has just done so. */
  async check(): Promise<void> {
    const { platform } = this.#thread.core
    if (platform.now() < this.#checkAt) return
    this.#checkAt = Infinity
    // The store reports its outages itself, and a query reports a store that can hold no index.
    await this.#currentFiller()
      ?.check()
      .catch(() => {})
    this.#checkAt = platform.now() + CHECK_INTERVAL_MS
  }

  async find(options: FindOptions = {}, until?: number): Promise<FoundKeys> {
    const query = indexQueryOf(this.#group, options, this.#indexer?.mayLack)
    this.#indexer?.checkWhere?.(options.where ?? {})
    const { limit, ranges } = query
    const [matches, incomplete] = await this.#ask<IndexMatch[]>({ page: { ...query, limit: limit + 1 } }, until)
    const unseen = ranges.filter(({ field }) => !matches.some(({ fields }) => Object.hasOwn(fields, field)))
    await this.#checkFields(unseen, incomplete)
    if (matches.length === 0) await this.#warnOfNumberTypes(ranges)
    const items = matches.slice(0, limit).map(({ key, fields }) => ({ key, fields: decodeFields(fields) }))
    return { items, next: matches.length > limit ? cursorOf(query, matches[limit - 1]!) : undefined, incomplete }
  }

  async count(
    options: Pick<FindOptions, 'where'> = {},
    until?: number,
  ): Promise<{ count: number; incomplete: Incomplete | undefined }> {
    checkOptions('countKeys', options, QUERY_OPTIONS)
    const ranges = rangesOf(options.where, this.#indexer?.mayLack)
    this.#indexer?.checkWhere?.(options.where ?? {})
    const [count, incomplete] = await this.#ask<number>({ ranges }, until)
    await this.#checkFields(count === 0 ? ranges : ranges.filter(({ orAbsent }) => orAbsent), incomplete)
    if (count === 0) await this.#warnOfNumberTypes(ranges)
    return { count, incomplete }
  }

  /** Answers for a worker. Returns undefined if a hot upgrade has reached only one of the two threads. */
  async answerWorker(question: IndexRequest, version: number): Promise<IndexResult<unknown> | undefined> {
    return this.#behavior?.version === version ? await this.#answer(question) : undefined
  }

  /** Returns undefined if the group has no index, or the store cannot hold one. */
  async describe(): Promise<IndexDescription | undefined> {
    try {
      return {
        incomplete: this.#incompleteOf(await this.#update()),
        fields: await this.#fields(),
      }
    } catch (error) {
      if (error instanceof InvalidCall) return undefined
      throw error
    }
  }

  get #behavior(): BehaviorValue | undefined {
    const { core, refs } = this.#thread
    const protocol = refs.groups.get(this.#group)?.protocol
    const behavior = protocol && core.behaviors.valueOf(protocol)
    return behavior && core.upgrades.newest(behavior)
  }

  /** Null if the behavior has no index. Undefined if this thread does not have its code, and so trusts the store. */
  get #indexer(): Indexer | null | undefined {
    const behavior = this.#behavior
    if (behavior === undefined) return undefined
    const owner = { thread: this.#thread, group: this.#spawned ? this.#group : UNSPAWNED }
    return (behavior[persistence]!.indexer(owner as never, this.#spawned?.init) as Indexer | undefined) ?? null
  }

  #currentFiller(): IndexFiller | undefined {
    const indexer = this.#indexer
    if (!indexer || !this.#spawned) return undefined
    if (this.#filler?.indexer.definition === indexer.definition) return this.#filler
    return (this.#filler = new IndexFiller(this.#thread, this.#group, indexer, this.#spawned.init))
  }

  /** Returns the status, after a repair if this thread can make one. Throws InvalidCall if there is no index. */
  async #update(waitMs?: number): Promise<IndexStatus | null> {
    const filler = this.#currentFiller()
    if (filler !== undefined) return await filler.update(waitMs)
    const indexer = this.#indexer
    const status = indexer === null ? null : await this.#thread.store.index.status(this.#group)
    if (indexer || status) return status
    throw new InvalidCall(
      `'${this.#group}' has no index; give its behavior one, such as index: state => ({ status: state.status })`,
    )
  }

  /** A thread with other values may give each key that it writes other fields. */
  #staleKeysAdvice(): string {
    const variables = this.#indexer?.variables ?? []
    const values = variables.length === 0 ? '' : `, and the same values of ${variables.join(', ')}`
    return `. If this recurs, give all threads and processes the same build and init${values}`
  }

  async #ask<T>(question: IndexRequest, until: number | undefined): Promise<[T, Incomplete | undefined]> {
    const waitMs = until === undefined ? undefined : Math.max(0, until - this.#thread.core.platform.now())
    const [answer, incomplete] = await this.#answer<T>(waitMs === undefined ? question : { ...question, waitMs })
    if (answer === undefined) throw new IndexIncomplete(incomplete!.why)
    return [answer, incomplete]
  }

  async #answer<T>(question: IndexRequest): Promise<IndexResult<T>> {
    const status = await this.#update(question.waitMs)
    const ofMain = status && !this.#isOwn(status.definition) && (await this.#askMainThread<T>(question))
    if (ofMain) return ofMain
    const { index } = this.#thread.store
    const checked: CheckedQuery<unknown> = check =>
      'page' in question
        ? index.findChecked(question.page, check)
        : index.countChecked(this.#group, question.ranges, check)
    const answer = status && (await this.#completeAnswer(checked, status))
    if (answer !== null) return [answer as T, undefined]
    const why = `the index of '${this.#group}' has just been written by other code, or by an import${this.#staleKeysAdvice()}`
    const incomplete = this.#incompleteOf(status) ?? { remaining: 1, failed: 0, why }
    if (question.waitMs !== undefined) return [undefined, incomplete]
    const partial = await ('page' in question ? index.find(question.page) : index.count(this.#group, question.ranges))
    return [partial as T, incomplete]
  }

  /** Returns undefined unless this is a worker, and its main thread has spawned the group. */
  async #askMainThread<T>(question: IndexRequest): Promise<IndexResult<T> | undefined> {
    const { core } = this.#thread
    if (core.platform.thread === 0) return undefined
    const answer = core.calls.ask(0, 'queryIndex', [this.#group, question, this.#behavior!.version])
    return (await core.noted(answer, 'the store')) as IndexResult<T> | undefined
  }

  /** Returns null unless this thread's code agrees with all stored fields. */
  async #completeAnswer<T>(query: CheckedQuery<T>, status: IndexStatus): Promise<T | null> {
    const { definition, unscanned, stale, failed } = status
    const indexer = this.#indexer
    if (!this.#incompleteOf(status)) {
      const checked = await query({ definition, maxKeys: 0 })
      if (checked !== null) return checked.answer
    }
    if (!indexer) return null
    const { indexChecks } = this.#thread
    const check = indexChecks.get(this.#group) ?? new IndexCheck(this.#thread, this.#group)
    indexChecks.set(this.#group, check)
    const reader = this.#reader(indexer)
    if (reader === undefined) return null
    if (this.#isOwn(definition))
      return unscanned + failed > 0 || stale > MAX_CHECKED_KEYS
        ? null
        : await check.staleKeys(query, definition, reader)
    return await check.allKeys(query, reader)
  }

  /** Undefined if `state` takes an init, which this thread does not know. */
  #reader(indexer: Indexer): Reader | undefined {
    const { inits } = this.#thread
    if (this.#spawned) return { indexer, init: this.#spawned.init }
    return indexer.takesInit && !inits.has(this.#group) ? undefined : { indexer, init: inits.get(this.#group) }
  }

  #isOwn(definition: string): boolean {
    const expected = this.#indexer?.definition ?? definition
    return this.#spawned ? definition === expected : definition.startsWith(expected)
  }

  /** Reports a number that is compared with bigints, or the reverse: JavaScript's `<` allows that, and an index does not. */
  async #warnOfNumberTypes(ranges: readonly FieldRange[]): Promise<void> {
    for (const { field, from } of ranges) {
      const asked = typeOf(from)
      if ((asked !== 'number' && asked !== 'bigint') || this.#typedFields.has(`${field} ${asked}`)) continue
      const stored = (await this.#fields())[field] ?? 'null'
      if (stored === 'null') continue
      this.#typedFields.add(`${field} ${asked}`)
      if (stored !== (asked === 'number' ? 'bigint' : 'number')) continue
      const text = `where.${field} is a ${asked}, which matches none of the ${stored}s in that field; pass a ${stored}`
      this.#thread.core.platform.emit('log', { actor: this.#group, level: 'warn', text, data: undefined })
    }
  }

  #incompleteOf(status: IndexStatus | null): Incomplete | undefined {
    const subject = `the index of '${this.#group}'`
    if (status === null) return { remaining: 0, failed: 0, why: `${subject} waits for a node that spawns the group` }
    const { failed, definition, error } = status
    const remaining = remainingOf(status)
    const because = (why: string): Incomplete => ({ remaining, failed, why: `${subject} ${why}` })
    if (!this.#isOwn(definition))
      return because(`follows the code of another node, as during a deployment${this.#staleKeysAdvice()}`)
    const advice = status.unscanned === 0 && this.#indexer?.variables.length ? this.#staleKeysAdvice() : ''
    if (remaining > 0) return because(`is being filled in; keys to go: about ${remaining}${advice}`)
    return failed > 0 ? because(`fails for ${failed === 1 ? '' : `${failed} keys, such as `}${error}`) : undefined
  }

  async #fields(): Promise<IndexDescription['fields']> {
    const stored = await this.#thread.store.index.fields(this.#group)
    return Object.fromEntries([
      ...(this.#indexer?.names ?? []).map(name => [name, 'null'] as const),
      ...stored.map(({ field, value }) => [field, typeOf(value)] as const),
    ])
  }

  /** Refuses an unknown field. Only the keys may tell which there are, and only once all are indexed. */
  async #checkFields(ranges: readonly FieldRange[], incomplete: Incomplete | undefined): Promise<void> {
    const declared = this.#indexer?.names ?? []
    const undeclared = ranges.filter(({ field }) => !declared.includes(field) && !this.#indexer?.mayGive(field))
    if (undeclared.length === 0 || incomplete) return
    const stored = await this.#thread.store.index.fields(this.#group)
    const names = [...new Set([...declared, ...stored.map(({ field }) => field)])]
    const unknown = undeclared.find(({ field }) => !names.includes(field))
    if (unknown === undefined || stored.length === 0) return
    throw new InvalidCall(`the index of '${this.#group}' has no field '${unknown.field}'; it has ${names.join(', ')}`)
  }
}
