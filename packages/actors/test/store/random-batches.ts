// A fixed series of random batches, by which two ways to store them are compared.
import { assert } from 'vitest'
import type { ActorKey, MessageChange, StateStore, StoreOperation } from '../../src/store/contract.ts'
import { Random } from '../../src/testing/simulation/random.ts'
import { type Changes, commitOf, T0 } from './client.ts'

/** A writer's row changes its id with batch 128. */
const BATCHES = 150
const GROUPS = ['NULL', 'a "b", {c}\\']
const KEYS: readonly ActorKey[] = GROUPS.flatMap(group => Array.from('123', key => ({ group, key })))

class Choices extends Random {
  chance(probability: number): boolean {
    return this.unit() < probability
  }
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!
  }
}

/**
 * Sends each batch twice, through any of the connections to one store. Returns the answers and the store's content after
 * each batch, without the numbers that come from its counter.
 */
export async function runRandomBatches(stores: readonly StateStore[]): Promise<string[]> {
  const [random, routes] = [new Choices(1), new Choices(2)]
  const store = stores[0]!
  const epochs = KEYS.map(() => 0)
  const history: unknown[] = []
  for (const group of GROUPS) await store.index.reset({ group, definition: 'd' }, T0)
  for (let [number, after] = [1, 0]; number <= BATCHES; number++) {
    const operations = KEYS.map((key, at): StoreOperation => {
      if (random.chance(0.3)) return { kind: random.pick(['claim', 'inbox'] as const), ...key }
      return commitOf(key, random.chance(0.8) ? epochs[at]! : random.pick([0, 1e9]), randomChanges(random, key))
    })
    const batch = { writer: 'w', number, after, now: T0 + number, operations }
    const result = await routes.pick(stores).exchange(batch)
    assert(result.kind === 'applied')
    assert.deepEqual(await routes.pick(stores).exchange(batch), result)
    if (result.recorded) after = number
    for (const [at, answer] of result.answers.entries()) if ('epoch' in answer) epochs[at] = answer.epoch
    const key = random.pick(KEYS)
    history.push(result, await store.rows({ ...key, limit: 100 }))
    history.push(await store.index.read({ group: key.group, status: 'stale', from: '', limit: 100 }))
  }
  history.push(await store.messages({ limit: 1_000 }))
  return history.map(entry => JSON.stringify(entry).replaceAll(/~\d{19}|"epoch":[1-9]\d*/g, '#'))
}

function randomChanges(random: Choices, { group, key }: ActorKey): Changes {
  const name = (): string => random.pick(['x', 'y', '"\\'])
  const value = (): string => JSON.stringify([name(), random.below(1_000)])
  const time = (): number => T0 + random.below(BATCHES)
  const list = <T>(chance: number, item: () => T): T[] | undefined =>
    random.chance(chance) ? Array.from({ length: 1 + random.below(3) }, item) : undefined
  const message = (): MessageChange => {
    if (random.chance(0.6)) return { kind: 'delete', name: name() }
    if (random.chance(0.2)) return { kind: 'fail', name: name(), tries: 1, error: 'broken', retryAt: time() }
    const rule = random.pick([undefined, 'daily'])
    return { kind: 'remind', name: name(), body: value(), due: time(), rule, keepTime: random.chance(0.2) }
  }
  return {
    ...(random.chance(0.9) && {
      state: value(),
      version: random.pick([undefined, 2]),
      status: random.pick([undefined, 'open']),
      index: random.pick([undefined, { definition: 'd', fields: null }]),
    }),
    forget: random.chance(0.1) || undefined,
    rows: list(0.6, () => [name(), random.chance(0.3) ? null : value()] as const),
    receipts: list(0.02, () => ({ name: name(), value: value(), expires: time() })),
    messages: list(0.6, message),
    // the tells of different senders have no order
    tells: list(0.2, () => ({ group, key: `from ${key}`, body: value() })),
  }
}
