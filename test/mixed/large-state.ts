// A group whose snapshot this release sends in pieces. Earlier releases load this file too.
import { behavior, type System } from '@troupe/actors'
import { backup, replicas, replicated } from '@troupe/paxos'

export const heavy = behavior(import.meta, {
  name: 'mixed.heavy',
  state: () => ({ ballast: new Uint8Array(5 * 2 ** 20), count: 0 }),
  handlers: { add: ctx => ++ctx.state.count },
})

/** Compacts the log, moves the only replica, and backs it up. Returns the count of calls. */
export async function moveLargeState(system: System, from: string, to: string, folder: string): Promise<number> {
  const ref = await system.spawn(replicated(heavy, { replicas: 1 }))
  const { ask } = ref.with({ deadline: 60_000 })
  await Promise.all(Array.from({ length: 10_999 }, () => ask.add()))
  await replicas(ref).replace(from, to)
  await backup(system, folder)
  return await ask.add()
}
