// A counter under each host, and a caller that knows what each of them must have counted.
// A process remembers every version of a name. So `counters.ts?copy=1` has names of its own, and `&next` their next version.
import { behavior, type Context, pool, type System } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'

const query = new URL(import.meta.url).searchParams
const version = query.has('next') ? 2 : 1
const copy = query.get('copy') ?? ''
const parts = {
  version,
  state: () => ({ count: 0 }),
  upgrade: (_from: number, old: { count: number }) => old,
  handlers: {
    add: (ctx: Context<{ count: number }>, by: number) => (ctx.state.count += by),
    version: () => version,
  },
}
export const tally = behavior(import.meta, { name: `tally${copy}`, ...parts })
export const savedTally = behavior(import.meta, { name: `saved tally${copy}`, checkpoint: 'turn', ...parts })
export const mergedTally = behavior(import.meta, {
  name: `merged tally${copy}`,
  version,
  state: () => mergeable({ count: counter(), [`calls of version ${version}`]: counter() }),
  handlers: {
    add(ctx, by: number) {
      ctx.state[`calls of version ${version}`]!.add(1)
      return ctx.state.count.add(by)
    },
    version: () => version,
  },
})
export const relay = behavior(import.meta, {
  name: `relay${copy}`,
  state: () => ({}),
  handlers: {
    add: (_ctx, to: Counter) => to.ask.add(1),
    waitForEver(ctx): void {
      ctx.pipe(new Promise<never>(() => {}), 'add')
    },
  },
})

export interface Counter {
  readonly ask: { add(by: number): Promise<number>; version(): Promise<number> }
}
const KEYS = ['p', 'q', 'r', 's', 't', 'u']
const shards = 4
const keysOf = (group: { at(key: string): Counter }): Counter[] => KEYS.map(key => group.at(key))
const copied =
  (copies: number) =>
  (system: System, durable = false) =>
    system
      .spawn(sharded(available(mergedTally, { durable, copies }), { shards, name: `${copies} copies` }))
      .then(keysOf)

/** Each opens its counters on a node, or finds them. */
export const HOSTS = {
  plain: async system => [
    (await system.lookup(tally, 'one')) ?? (await system.spawn(tally, undefined, { name: 'one' })),
  ],
  async pool(system) {
    const members = pool(tally, { size: 1 })
    return [(await system.lookup(members, 'all')) ?? (await system.spawn(members, undefined, { name: 'all' }))]
  },
  singleton: async system => [await system.spawn(singleton(tally, { name: 'single' }))],
  sharded: system => system.spawn(sharded(tally, { shards, name: 'live' })).then(keysOf),
  'sharded, often idle': system => system.spawn(sharded(savedTally, { shards, idle: 150 })).then(keysOf),
  persistent: system => system.spawn(sharded(persistent(tally), { shards, name: 'stored' })).then(keysOf),
  replicated: async (system, durable = false) => [
    await system.spawn(replicated(tally, { durable, ...(durable && { replicas: 1 }) })),
  ],
  'available, one copy': copied(1),
  'available, three copies': copied(3),
} satisfies Record<string, (system: System, durable?: boolean) => Promise<Counter[]>>
export type Host = keyof typeof HOSTS
export const HOST_NAMES = Object.keys(HOSTS) as Host[]

/** Adds to all counters, round after round, until `change` has ended. Resolves with the answers of each round. */
export async function addDuring(
  counters: Counter[],
  change: Promise<unknown>,
  pause: () => Promise<void>,
): Promise<number[][]> {
  const progress = { isOver: false }
  const rounds: number[][] = []
  const add = async (): Promise<void> => {
    do {
      rounds.push(await Promise.all(counters.map(({ ask }) => ask.add(1))))
      await pause()
    } while (!progress.isOver)
  }
  await Promise.all([add(), change.finally(() => (progress.isOver = true))])
  return rounds
}
export const countsOf = (counters: Counter[]): Promise<number[]> => Promise.all(counters.map(({ ask }) => ask.add(0)))
