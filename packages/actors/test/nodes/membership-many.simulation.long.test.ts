// Many nodes start at once, all of them restart, and a third of them is lost. Simulated.
//
// With 1,000 nodes it takes some 40 minutes and 4 GB, as each has each other one as a peer:
//   COUNT=1000 NODE_OPTIONS=--max-old-space-size=8000 pnpm test:long membership-many
import { expect, test } from 'vitest'
import type { MembershipEffect } from '../../src/runtime/membership/events.ts'
import { nameOf, type NodeId } from '../../src/runtime/membership/membership-view.ts'
import { started } from './membership-faults.ts'
import type { SimNode, World } from './membership-world.ts'

const COUNT = Number(process.env['COUNT'] ?? 200)
/** So many restart one by one, and the others in so many waves, as a deployment of that size does it. */
const [SINGLY, WAVES] = [5, 10]

/** A world that is too large for the audit, which looks at all nodes after each step of one. */
class Crowd {
  readonly world: World = started(1, COUNT).world
  /** Those that should be members. */
  readonly ids = new Set<NodeId>()
  facts = 0
  /** What was said that is not so. */
  readonly wrong: string[] = []

  constructor() {
    this.world.copy = message => message
    this.world.watch = (node, effects) => {
      this.world.told.length = 0
      for (const effect of effects) this.#note(node, effect)
    }
    this.world.run(300)
    for (const { id } of this.world.nodes) this.ids.add(id)
  }
  #note({ id }: SimNode, effect: MembershipEffect): void {
    if (effect.kind === 'send' && effect.message.kind === 'beat') this.facts += effect.message.facts.length
    if (effect.kind === 'expelled' && this.ids.has(id)) this.wrong.push(`${id} is expelled: ${effect.why}`)
    if (effect.kind === 'changed' && effect.to === 'down' && this.ids.has(effect.member.id))
      this.wrong.push(`${id} takes ${effect.member.id} for down: ${effect.why}`)
  }

  /** Whether all have one roster of just these members within that time, and a quorum. */
  agrees(ms: number): boolean {
    const { world, ids } = this
    const isRight = ({ membership, skew }: SimNode): boolean => {
      const members = membership.roster?.members ?? []
      return (
        members.length === ids.size && members.every(id => ids.has(id)) && membership.quorumUntil(world.now + skew) > 0
      )
    }
    // looked at seldom, as that takes as long as all else
    for (let waited = 0; waited < ms; waited += 100) {
      if ([...ids].every(id => isRight(world.get(id)!))) return true
      world.run(100)
    }
    return false
  }
  restart(nodes: readonly SimNode[]): void {
    const { world, ids } = this
    for (const node of nodes) {
      ids.delete(node.id)
      world.leave(node, 100)
    }
    world.until(() => nodes.every(({ alive }) => !alive), 3_000)
    world.run(100)
    world.forgetEnded()
    const join = world
      .living()
      .slice(0, 3)
      .map(({ address }) => address)
    for (const { id, address } of nodes) ids.add(world.start(nameOf(id), join, { addresses: [address] }).id)
  }
  /** The messages of each member that does not vote, in one second at rest: the most. */
  mostAtRest(): number {
    const { world } = this
    const { watch } = world
    const sent = new Map<SimNode, number>()
    world.run(2_000)
    world.watch = (node, effects) => {
      watch(node, effects)
      if (!votes(node)) sent.set(node, (sent.get(node) ?? 0) + effects.filter(({ kind }) => kind === 'send').length)
    }
    world.run(1_000)
    world.watch = watch
    return Math.max(...sent.values())
  }
}
const votes = ({ id, membership }: SimNode): boolean => membership.roster!.voters.includes(id)

test(
  `${COUNT} nodes are one cluster within seconds, all restart, and go on without a third`,
  { timeout: 3_600_000 },
  () => {
    const crowd = new Crowd()
    const { world, ids } = crowd
    expect(ids.size).toBe(COUNT)
    expect(crowd.agrees(10_000)).toBe(true)
    // each hears of each other one from those who vote and from its seeds; if all told all, it would be COUNT times each
    expect(crowd.facts / COUNT ** 2).toBeLessThan(20)
    expect(crowd.mostAtRest()).toBeLessThanOrEqual(5)

    const rest = world.living()
    const singly = rest.splice(0, SINGLY).map(node => [node])
    const waves = Array.from({ length: WAVES }, (_, wave) => rest.filter((_node, i) => i % WAVES === wave))
    for (const nodes of [...singly, ...waves]) {
      crowd.restart(nodes)
      expect(crowd.agrees(5_000)).toBe(true)
      expect(crowd.wrong).toEqual([])
    }

    // a zone, in which one of the voters is
    const lost = [world.living().find(votes)!, ...world.living().filter((node, i) => i % 3 === 0 && !votes(node))]
    for (const node of lost) {
      ids.delete(node.id)
      world.kill(node, true)
    }
    expect(crowd.agrees(5_000)).toBe(true)
    expect(crowd.wrong).toEqual([])
    const counts = world
      .living()
      .map(({ membership }) => membership.members().filter(({ state }) => state === 'up').length)
    expect(new Set(counts)).toEqual(new Set([ids.size]))
  },
)
