// A group without disks on the nodes a, b and c. 0.5.0 loads this file too.
import { behavior, type System } from '@troupe/actors'
import { replicas, replicated } from '@troupe/paxos'

export const tally = behavior(import.meta, {
  name: 'mixed.spread',
  state: () => 0,
  handlers: { add: ctx => ++ctx.state },
})

/** Adds one. Returns the count, and the names of the nodes on which the replicas run. */
export async function countInMemory(system: System): Promise<[number, string]> {
  const ref = await system.spawn(replicated(tally, { durable: false, nodes: ['a', 'b', 'c'] }))
  const count = await ref.with({ deadline: 30_000 }).ask.add()
  const nodes = (await replicas(ref).inspect()).replicas.map(({ node }) => node)
  return [count, nodes.toSorted().join('')]
}
