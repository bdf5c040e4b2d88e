// Runs `checkHost` on each built-in host, and on the hosts of the manual.
import { behavior, type Keyed, perNode, pool } from '@troupe/actors'
import { keyedHost } from '@troupe/actors/hosting'
import { persistent } from '@troupe/actors/persistent'
import { checkHost } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { mergeable, set } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { perKey } from '../fixtures/example-host.ts'

/** `SEEDS=2,3` tries others. */
const SEEDS = (process.env.SEEDS ?? '1').split(',').map(Number)
type Open = Parameters<typeof checkHost>[1]

/** The check's own behavior, with a state that merges. */
const mergingRecorder = behavior(import.meta, {
  name: 'merging recorder',
  state: () => mergeable({ entries: set<string>() }),
  handlers: {
    record(ctx, key: string, call: number) {
      const mark = ctx.random()
      ctx.state.entries.add(JSON.stringify([key, call, mark]))
      return [call, mark]
    },
    entries: (ctx, key: string) =>
      [...ctx.state.entries].flatMap(entry => {
        const [of, ...rest] = JSON.parse(entry) as [string, number, number]
        return of === key ? [rest] : []
      }),
  },
})
const byLetter = keyedHost(import.meta, {
  name: 'by letter',
  routers: () => ['a-c', 'd-z'],
  routerOf: key => (key < 'd' ? 'a-c' : 'd-z'),
  place: router => ({ node: router === 'a-c' ? 'a' : 'd' }),
})
const withKeys = (group: Keyed<never>, node: number) => {
  let calls = 0
  return { at: (key: string) => group.at(key).with({ idempotencyKey: `${node} ${calls++}` }) }
}

const inMemory = { durable: false } as const
const HOSTS: Record<string, Open> = {
  pool: (system, b) => system.spawn(pool(b, { size: 3, strategy: 'byKey' })),
  perNode: (system, b) => system.spawn(perNode(b)),
  sharded: (system, b) => system.spawn(sharded(b, { shards: 8 })),
  singleton: (system, b) => system.spawn(singleton(b)),
  'sharded(persistent)': (system, b) => system.spawn(sharded(persistent(b), { shards: 8 })),
  'singleton(persistent)': (system, b) => system.spawn(singleton(persistent(b))),
  replicated: (system, b) => system.spawn(replicated(b)),
  'replicated in memory': (system, b) => system.spawn(replicated(b, inMemory)),
  'sharded(replicated)': (system, b) => system.spawn(sharded(replicated(b), { shards: 8 })),
  available: system => system.spawn(available(mergingRecorder)),
  'available in memory': system => system.spawn(available(mergingRecorder, inMemory)),
  'sharded(available)': system => system.spawn(sharded(available(mergingRecorder), { shards: 8 })),
  'kit: the example': (system, b) => system.spawn(perKey(b, 'keys')),
  'kit: the example, with a persistent behavior': (system, b) => system.spawn(perKey(persistent(b), 'keys')),
  'kit: the example, with idempotency keys': async (system, b) =>
    withKeys((await system.spawn(perKey(b, 'keys'))) as never, system.now()),
  'kit: routers on named nodes': (system, b) => system.spawn(byLetter(b, 'keys')),
}

test.for(Object.entries(HOSTS).flatMap(([name, open]) => SEEDS.map(seed => [name, seed, open] as const)))(
  '%s passes checkHost, with seed %i',
  ([name, seed, open]) =>
    expect(checkHost(seed, open, { ordered: !name.includes('available') })).resolves.toBeUndefined(),
)
