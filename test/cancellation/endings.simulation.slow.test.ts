// Measures what each way of ending does to each kind of wait, and compares that with the tables in core/turns/README.md.
import { readFileSync } from 'node:fs'
import { node, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { failing, following, handling, outcomes, type Plan, slow, starter, waiting, WAITS } from './waits.ts'

const PAGE = readFileSync(new URL('../../packages/actors/src/core/turns/README.md', import.meta.url), 'utf8')

/** Begins the wait, and ends its code within a second. */
type Ending = (sim: Simulation, plan: Plan, cluster: SimulatedNodes) => Promise<unknown>

const OF_GOROUTINES: Record<string, Ending> = {
  async stop(sim, plan) {
    const task = sim.go(waiting(plan))
    await sim.sleep(500)
    await task.stop()
  },
  'failed group': (sim, plan) => sim.goAll([waiting(plan), failing()]),
  async close(sim, plan, cluster) {
    sim.go(waiting(plan), { on: node('b') })
    await sim.sleep(500)
    await cluster.system('b').close()
  },
  async 'request to end'(sim, plan, cluster) {
    await sim.spawn(starter, plan, { on: node('b') })
    await sim.sleep(500)
    await cluster.leave('b')
  },
}
const OF_ACTORS: Record<string, Ending> = {
  async 'caller aborts'(sim, plan) {
    const abort = new AbortController()
    void sim.sleep(500).then(() => abort.abort())
    await (await sim.spawn(following)).with({ signal: abort.signal }).ask.wait(plan)
  },
  'caller times out': async (sim, plan) => (await sim.spawn(following)).with({ deadline: 500 }).ask.wait(plan),
  async stop(sim, plan) {
    const ref = await sim.spawn(handling)
    await ref.ask.pipe(plan)
    await sim.sleep(500)
    await ref.stop({ drain: false })
  },
  restart: async (sim, plan) => (await sim.spawn(handling)).tell.fail(plan),
  'turn timeout': async (sim, plan) => (await sim.spawn(handling)).tell.limited(plan),
  async cut(sim, plan) {
    const ref = await sim.spawn(handling, undefined, { on: thread(1) })
    await ref.ask.pipe(plan)
    await ref.with({ deadline: 1_000 }).move(thread(0))
  },
  rollback: async (sim, plan) => (await sim.spawn(sharded(persistent(handling), { shards: 1 }))).at('k').ask.fail(plan),
}

async function outcomeOf(wait: string, end: Ending): Promise<string | undefined> {
  let outcome: string | undefined
  const play = async (cluster: SimulatedNodes): Promise<void> => {
    for (const name of cluster.names) {
      cluster.system(name).on('fault', () => {})
      cluster.system(name).on('log', () => {})
    }
    const sim = cluster.system('a')
    const plan = { wait, slow: await sim.spawn(slow), locks: await sim.spawn(lockServer) }
    await mutex(plan.locks, 'door').acquire()
    outcomes.length = 0
    const ended = Promise.allSettled([end(sim, plan, cluster)])
    await sim.sleep(400)
    expect(outcomes).toEqual([{ text: 'continues' }])
    await sim.sleep(2_000)
    outcome = outcomes[0]!.text
    await ended
  }
  await simulateNodes(1, play, { nodes: 2, threads: 1 })
  return outcome
}

test.for([
  ['goroutine', OF_GOROUTINES],
  ['actor', OF_ACTORS],
] as const)('the table of what ends the waits of each %s is true', async ([who, endings]) => {
  const lines = [`| wait | ${Object.keys(endings).join(' | ')} |`, `|---|${'---|'.repeat(Object.keys(endings).length)}`]
  for (const wait of Object.keys(WAITS)) {
    if (who === 'actor' && wait === '`ctx.sleep`') continue
    const cells = []
    for (const end of Object.values(endings)) cells.push(await outcomeOf(wait, end))
    lines.push(`| ${wait} | ${cells.join(' | ')} |`)
  }
  expect(PAGE).toContain(`\n\n${lines.join('\n')}\n\n`)
})
