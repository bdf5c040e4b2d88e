// Plans on which nodes the replicas of a group without disks should run, when some have had to leave their home nodes.
//
// Invariants:
// - The plan is a pure function, so replicas that are drained at the same time agree on it.
// - A replica leaves a node that is up only for its home, or for a node with fewer replicas of the group.
import { type Site, slotOf } from '@troupe/actors/hosting'
import { nodeOf } from '../replica-spec.ts'

export interface ReplicaLocation {
  readonly member: string
  readonly node: string
}
type Target = Pick<Site, 'name' | 'zone'>

/** Returns the planned node of each member. `targets` are the nodes that can take a replica. */
export function planSpread(
  group: string,
  replicas: readonly ReplicaLocation[],
  targets: readonly Target[],
): Map<string, string> {
  const plan = new Map<string, string>()
  const taken: Target[] = []
  const named = (name: string): Target | undefined => targets.find(target => target.name === name)
  const assign = (member: string, target: Target | undefined): void => {
    if (target === undefined) return
    plan.set(member, target.name)
    taken.push(target)
  }
  const unplanned = (): ReplicaLocation[] =>
    replicas.filter(({ member }) => !plan.has(member)).toSorted((a, b) => (a.member < b.member ? -1 : 1))
  const countBy = (key: keyof Target, target: Target): number => taken.filter(one => one[key] === target[key]).length
  // The hash spreads the replicas of many groups over all free nodes.
  const hash = ({ name }: Target): number => slotOf(`${group} ${name}`, 2 ** 32)

  for (const { member, node } of replicas.filter(one => named(nodeOf(one.member)))) {
    // A replica that is away may return home, or stay where the program has put it. So neither node is free.
    if (node !== nodeOf(member)) assign(member, named(node))
    assign(member, named(nodeOf(member)))
  }
  // Replicas stay where they are, up to an even share for each node.
  for (const { member, node } of unplanned())
    if (taken.filter(({ name }) => name === node).length + 1 <= Math.max(1, replicas.length / targets.length))
      assign(member, named(node))
  for (const { member, node } of unplanned()) {
    const [best] = targets.toSorted(
      (a, b) =>
        countBy('name', a) - countBy('name', b) ||
        Number(b.name === node) - Number(a.name === node) ||
        countBy('zone', a) - countBy('zone', b) ||
        hash(a) - hash(b),
    )
    assign(member, best)
  }
  return plan
}
