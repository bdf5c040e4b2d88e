// A leave cuts the open turn of a persistent actor, whose handler then goes on. That turn must leave no trace.
import { behavior, type Ref } from '@troupe/actors'
import { persistent, remind, transaction } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

type Witness = Ref<{ add(): number }>
type Key = Ref<typeof stored>

let slowWork: Promise<void>
const stored = behavior(import.meta, {
  name: 'stored',
  state: () => ({ count: 0 }),
  handlers: {
    add: ctx => ++ctx.state.count,
    where: ctx => ctx.log.info('here'),
    async slow(ctx, witness: Witness) {
      ctx.state.count += 100
      await slowWork
      witness.tell.add()
    },
    soon: (ctx, witness: Witness) => remind(ctx, 'slow', { in: 0 }, witness),
  },
})

interface Case {
  begin(key: Key, witness: Witness, system: Simulation): Promise<unknown>
  readonly atCut?: (cluster: SimulatedNodes, away: string) => void
  /** How `begin` ends, and how often the slow turn and the tell behind it take effect. */
  readonly expected: [end: unknown, turns: number, tells: unknown]
}
const CASES: Record<string, Case> = {
  'an ask': { begin: (key, witness) => key.ask.slow(witness), expected: ['WorkCut', 0, 1] },
  'a reminder, which runs again': { begin: (key, witness) => key.ask.soon(witness), expected: [undefined, 1, 1] },
  'a transaction': {
    begin: (key, witness, system) => transaction(system, [key], held => held.ask.slow(witness), { deadline: 60_000 }),
    expected: [expect.any(String), 0, 1],
  },
  'an ask, if the thread that the actor goes to is lost': {
    begin: (key, witness) => key.ask.slow(witness),
    atCut: (cluster, away) => cluster.system(away).loseThread(1),
    expected: ['WorkCut', 0, expect.toBeOneOf([0, 1])], // A lost thread may take the mailbox with it.
  },
}

test.for(Object.keys(CASES))('a leave takes back the turn of %s', async name => {
  const { begin, atCut, expected } = CASES[name]!
  const run = async (cluster: SimulatedNodes): Promise<void> => {
    const gate = Promise.withResolvers<void>()
    slowWork = gate.promise
    let home = ''
    for (const one of cluster.names) cluster.system(one).on('log', ({ text }) => text === 'here' && (home = one))
    const open = async (on: string) => await cluster.system(on).spawn(sharded(persistent(stored), { shards: 1 }))
    await (await open('a')).at('k').ask.where()
    await cluster.system('a').sleep(100)
    const away = home === 'a' ? 'b' : 'a'
    const [system, group] = [cluster.system(away), await open(away)]
    const [key, witness] = [group.at('k').with({ deadline: 60_000 }), group.at('witness')]
    const ended = begin(key, witness, system).catch((error: Error) => error.name)
    await system.sleep(1_000)
    key.tell.add()
    cluster.system(home).on('log', ({ text }) => {
      if (!text.includes("a turn of 'stored'")) return
      atCut?.(cluster, away)
      gate.resolve()
    })
    const { left, cut } = await cluster.leave(home, { deadline: 8_000 })
    await system.sleep(10_000)
    const [end, turns, tells] = expected
    expect({ left, cut, end: await ended }).toEqual({ left: [], cut: [{ actor: key.id, work: 'turn' }], end })
    const [count, witnessed] = [(await key.ask.add()) - 1, (await witness.ask.add()) - 1]
    expect([Math.floor(count / 100), witnessed, count % 100]).toEqual([turns, turns, tells])
  }
  for (const seed of [1, 2, 3]) await simulateNodes(seed, run, { nodes: 2 })
})
