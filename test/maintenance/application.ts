// The program that each node runs: keys that sleep, a key that stays awake, a plain group and a lock server.
import { behavior, type Ref, TroupeError } from '@troupe/actors'
import type { Simulation } from '@troupe/actors/testing'
import { lockServer } from '@troupe/lock'
import { replicated, type ReplicatedOptions } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { type Checker, LEASE_MS } from './checker.ts'
import type { Group, Plan } from './plan.ts'

const list = behavior(import.meta, {
  name: 'list',
  state: (): number[] => [],
  handlers: {
    append(ctx, write: number): number[] {
      ctx.state.push(write)
      return ctx.state
    },
  },
})

/** Writes to a group, or asks the lock server for the lock. Passes the reply to the checker, and describes it. */
export type Call = (group: Group, write: number, deadline: number) => Promise<string>

const IDLE_MS = 300

/** Each group is opened by the node's first call to it, so a repair cannot rely on the program. */
export function application(system: Simulation, { placement }: Plan, checker: Checker): Call {
  const options: ReplicatedOptions = placement === 'hash' ? { placement } : {}
  const openKeys = (name: string, idle: number) =>
    untilOpened(() => system.spawn(sharded(replicated(list, options), { name, idle, shards: 1 })))
  const [awake, sleepy] = [openKeys('awake', Infinity), openKeys('sleepy', IDLE_MS)]
  const plain = untilOpened(() => system.spawn(replicated(list), undefined, { name: 'plain' }))
  const locks = untilOpened(() => system.spawn(replicated(lockServer), undefined, { name: 'locks' }))

  async function listOf(group: Group): Promise<Ref<typeof list>> {
    const [name, key] = group.split('/')
    return key === undefined ? await plain() : (await (name === 'awake' ? awake() : sleepy())).at(key)
  }
  async function acquire(owner: string, deadline: number): Promise<string> {
    const server = await locks()
    const askedAt = system.now()
    try {
      await server.with({ deadline }).ask.acquire('export', 0, LEASE_MS, { owner })
    } catch (error) {
      if (error instanceof TroupeError && error.code === 'lock-busy') return 'busy'
      throw error
    }
    checker.granted({ askedAt, repliedAt: system.now() })
    return 'granted'
  }
  return async (group, write, deadline) => {
    if (group === 'locks') return await acquire(`caller ${write}`, deadline)
    const reply = await (await listOf(group)).with({ deadline }).ask.append(write)
    checker.appended(group, reply)
    return `[${reply.join()}]`
  }
}

/** Returns a function that calls `open` each time, until a call has succeeded. */
function untilOpened<T>(open: () => Promise<T>): () => Promise<T> {
  let opened: T | undefined
  return async () => (opened ??= await open())
}
