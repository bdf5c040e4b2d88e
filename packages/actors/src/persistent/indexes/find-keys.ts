// `findKeys` and `countKeys`: typed queries of a persistent group by the fields of its `index`, which wake no key.
import type { IndexFields } from '../../api/behavior.ts'
import { Expired } from '../../core/errors.ts'
import { awaited } from '../../core/keep-alive.ts'
import type { Keyed } from '../../hosting/hosted.ts'
import { type GroupIndex, groupIndex, IndexIncomplete } from './group-index.ts'
import { checkPersistentGroup } from '../keys.ts'
import { PersistentThread, type StoringThread } from '../thread.ts'

/** The pause before a query looks at an incomplete index again. */
const INCOMPLETE_INDEX_POLL_MS = 200

/** The fields of a behavior's index. Any are accepted if its type does not tell. */
export type FieldsOf<B> = B extends { readonly '~fields'?: infer F }
  ? unknown extends F
    ? IndexFields
    : F
  : IndexFields
type Stored<Value> = Value extends undefined ? null : Value

/** For each field, the value that it must have, or a range. All must hold. A range never contains `null`. */
export type Where<Fields = IndexFields> = {
  readonly [F in keyof Fields]?:
    | Stored<Fields[F]>
    | {
        readonly gt?: NonNullable<Fields[F]>
        readonly gte?: NonNullable<Fields[F]>
        readonly lt?: NonNullable<Fields[F]>
        readonly lte?: NonNullable<Fields[F]>
        readonly prefix?: [Extract<Fields[F], string>] extends [never] ? never : string
      }
}

/** The options of `findKeys`. */
export interface FindOptions<Fields = IndexFields> {
  /** Such as `{ customer: 'ann', total: { gte: 100 } }`. @default all keys of the index */
  readonly where?: Where<Fields> | undefined
  /** The field to sort by. Keys with equal values are sorted by key. @default the first field with a range, or the key */
  readonly orderBy?: (keyof Fields & string) | undefined
  /** Lists the greatest first. @default `false` */
  readonly reverse?: boolean | undefined
  /** The size of a page, up to 1,000. @default 100 */
  readonly limit?: number | undefined
  /** The `next` of the previous page. @default the first page */
  readonly after?: string | undefined
  /** How many ms to wait for an incomplete index, as after a deployment. @default the deadline of an ask, 5000 */
  readonly deadline?: number | undefined
  /** Answers from an incomplete index, and sets `incomplete`, instead of waiting for it. @default `false` */
  readonly partial?: boolean | undefined
}

/** Says that an answer may lack keys, or show outdated fields. */
export interface Incomplete {
  /** About how many keys are still to be indexed. */
  readonly remaining: number
  /** For how many keys `index` throws. They are not found until their state or the code is mended. */
  readonly failed: number
  /** The reason, as a sentence. */
  readonly why: string
}

/** A page of `findKeys`. */
export interface FoundKeys<Fields = IndexFields> {
  /** The keys, for `group.at(key)`, with their fields. */
  readonly items: { readonly key: string; readonly fields: { readonly [F in keyof Fields]: Stored<Fields[F]> } }[]
  /** Pass it as `after` to get the next page; it can stand in a URL. `undefined` on the last page. */
  readonly next: string | undefined
  /** `undefined` if the answer agrees with all stored states, as it always does without the option `partial`. */
  readonly incomplete: Incomplete | undefined
}

/**
 * Finds the stored keys of a persistent group by the fields of its `index`, and wakes none: `await findKeys(orders, {
 * where: { customer: 'ann' }, orderBy: 'placedAt' })`. It waits while the store is down. Rejects with Expired if the
 * index is still incomplete at the `deadline`, with InvalidCall for an unknown field or a value that no field can have,
 * and with `store-unavailable` if the query keeps failing while the store works. A field that a key lacks counts as
 * `null`, which sorts first. A key whose `orderBy` field changes between two pages may be on both or neither.
 */
export async function findKeys<B>(
  group: Keyed<B>,
  options: FindOptions<FieldsOf<NoInfer<B>>> = {},
): Promise<FoundKeys<FieldsOf<B>>> {
  return (await query('findKeys', group, options, (index, until) =>
    index.find(options as FindOptions, until),
  )) as FoundKeys<FieldsOf<B>>
}

/** Counts the keys that `findKeys` would find. Its time grows with their number. */
export async function countKeys<B>(
  group: Keyed<B>,
  options: Pick<FindOptions<FieldsOf<NoInfer<B>>>, 'where' | 'deadline' | 'partial'> = {},
): Promise<{ readonly count: number; readonly incomplete: Incomplete | undefined }> {
  return await query('countKeys', group, options, (index, until) => index.count(options as FindOptions, until))
}

/** Runs an index query. `run` checks the options, and gets a deadline unless a partial answer is acceptable. */
async function query<T>(
  call: string,
  group: unknown,
  options: Pick<FindOptions, 'deadline' | 'partial'>,
  run: (index: GroupIndex, until: number | undefined) => Promise<T>,
): Promise<T> {
  const { core, name } = checkPersistentGroup(call, group).group
  const { store, scope } = PersistentThread.of(core as StoringThread)
  const deadline = options?.deadline ?? core.limits.askDeadline
  const until = core.platform.now() + deadline
  // Return IndexIncomplete instead of throwing it, or `store.query` would take it for a failure of the store.
  const attempt = (): Promise<T | IndexIncomplete> =>
    run(groupIndex(scope, name), options?.partial ? undefined : until).catch((error: unknown) =>
      error instanceof IndexIncomplete ? error : Promise.reject(error),
    )
  for (;;) {
    const answer = await store.query(call, attempt)
    if (!(answer instanceof IndexIncomplete)) return answer
    const leftMs = until - core.platform.now()
    const advice = 'For what the index has so far, pass partial: true'
    if (leftMs <= 0) throw new Expired(`${call}: after ${deadline} ms, ${answer.message}. ${advice}`, { ran: 'no' })
    await awaited(core, store.pause(Math.min(INCOMPLETE_INDEX_POLL_MS, leftMs)))
  }
}
