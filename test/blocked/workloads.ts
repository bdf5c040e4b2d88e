// One of each kind of hosted actor, opened on every node of a simulated cluster, and a client that uses them all.
import { behavior } from '@troupe/actors'
import type { Simulation } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'

export const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ sum: 0 }),
  handlers: { add: (ctx, by: number) => (ctx.state.sum += by) },
})
const votes = behavior(import.meta, {
  name: 'votes',
  state: () => mergeable({ count: counter() }),
  handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
})

export const KINDS = ['sharded', 'replicated', 'available', 'lock', 'sharded replicated'] as const
export type Kind = (typeof KINDS)[number]
const KEYS = ['ann', 'bob', 'cy', 'dee', 'eve', 'flo', 'gus', 'hal']

/** Uses the actor once; of a group, each of some keys. */
export type Use = () => Promise<unknown>

export async function open(system: Simulation, kind: Kind): Promise<Use> {
  switch (kind) {
    case 'sharded': {
      const group = await system.spawn(sharded(tally, { shards: 8 }))
      return () => Promise.all(KEYS.map(key => group.at(key).ask.add(1)))
    }
    case 'available': {
      const group = await system.spawn(sharded(available(votes, { durable: false }), { shards: 8 }))
      return () => Promise.all(KEYS.map(key => group.at(key).ask.add(1)))
    }
    case 'replicated': {
      const group = await system.spawn(replicated(tally, { replicas: 3, durable: false }))
      return () => group.ask.add(1)
    }
    case 'sharded replicated': {
      const group = await system.spawn(sharded(replicated(tally, { replicas: 3, durable: false }), { shards: 4 }))
      return () => Promise.all(KEYS.slice(0, 2).map(key => group.at(key).ask.add(1)))
    }
    case 'lock': {
      const locks = await system.spawn(replicated(lockServer, { replicas: 3, durable: false }))
      return async () => (await mutex(locks, 'door').acquire({ wait: 4_000, lease: 2_000 })).release()
    }
  }
}

/** Works from a host thread, also while the main thread of its node is blocked. */
export const agent = behavior(import.meta, {
  name: 'agent',
  state: () => ({}),
  handlers: {
    /** Spawns a named child, finds it, and stops it. */
    async useName(ctx, name: string): Promise<boolean> {
      const child = ctx.spawn(tally, undefined, { name })
      await child.ask.add(1)
      const found = await ctx.lookup(tally, name)
      await child.stop()
      return found?.id === child.id && (await ctx.lookup(tally, name)) === undefined
    },
  },
  options: { useName: { deadline: 20_000 } },
})
