// Under each host and load, timers fire and leases end on time, while clocks are set and leaders are lost. TIME_SEEDS in the
// environment runs more.
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { replicas } from '@troupe/paxos'
import { describe, expect, test } from 'vitest'
import { type Host, HOSTS } from '../chaos/time/hosts.ts'
import { LOADS, MAX_LATE_AFTER_FAILOVER_MS, MAX_LATE_MS, probe, type Probe } from '../chaos/time/probes.ts'
import { seedsFrom } from '../harness/first-seed.ts'

const SEEDS = Number(process.env['TIME_SEEDS'] ?? LOADS.length)
const NODES = ['b', 'c', 'd']
const HOUR_MS = 3_600_000

type Plan = (cluster: SimulatedNodes, defaults: Probe) => Partial<Probe> | Promise<Partial<Probe>>
/** Probes the host from node a, to which nothing happens. Returns the violations. */
function violationsOf(seed: number, host: Host, plan: Plan): Promise<string[]> {
  const run = async (cluster: SimulatedNodes): Promise<string[]> => {
    const system = cluster.system('a')
    const defaults: Probe = {
      system,
      now: () => Date.UTC(2001, 0) + system.now(),
      sleep: ms => system.sleep(ms),
      hosted: await host.spawn(system, { durable: false, nodes: NODES }),
      load: LOADS[seed % LOADS.length]!,
      lock: 'lock',
      ms: 1_500 + 1_000 * system.random(),
      maxLateMs: MAX_LATE_MS,
      checksClock: host.isReplicated === true,
      disturb: () => {},
    }
    return (await probe({ ...defaults, ...(await plan(cluster, defaults)) })).violations
  }
  return simulateNodes(seed, run, { nodes: 4, steps: 10_000_000 })
}

describe.for(Object.entries(HOSTS))('%s', ([, host]) => {
  test('while clocks are set', async () => {
    const plan: Plan = cluster => ({
      disturb() {
        for (const system of cluster.names.map(name => cluster.system(name)))
          system.jumpClock(Math.round((2 * system.random() - 1) * HOUR_MS))
      },
    })
    for (const seed of seedsFrom(0, SEEDS)) expect(await violationsOf(seed, host, plan), `seed ${seed}`).toEqual([])
  })
  if (host.isReplicated !== true) return

  test.for(['kill', 'block'] as const)('with a %s of the leader', async fault => {
    const plan: Plan = (cluster, { hosted, load, ms }) => {
      // an idle group slows its heartbeats down
      const idleMs = load === 'idle' ? 45_000 : 0
      const disturb = async (): Promise<void> => {
        const system = cluster.system('a')
        const report = await replicas(system.random() < 0.5 ? hosted.alarm : hosted.locks!).inspect()
        const { node } = report.replicas.find(({ role }) => role === 'leader')!
        await system.sleep(idleMs + ms * system.random())
        if (fault === 'kill') return cluster.kill(node)
        const unblock = [cluster.block(node, 0), cluster.block(node, 1)]
        await system.sleep(load === 'idle' ? 15_000 : 3_000)
        for (const resume of unblock) resume()
      }
      return { ms: idleMs + ms, maxLateMs: MAX_LATE_AFTER_FAILOVER_MS, disturb }
    }
    for (const seed of seedsFrom(0, SEEDS)) expect(await violationsOf(seed, host, plan), `seed ${seed}`).toEqual([])
  })
})

test.for([
  [0.5, /early/],
  [2, /late/],
] as const)('it is noticed if real time runs %d times as fast', async ([rate, verdict]) => {
  const plan: Plan = (_, { now }) => ({ now: () => now() * rate, load: 'idle', checksClock: true })
  const expected = [verdict, verdict, /ctx.now/].map(text => expect.stringMatching(text))
  expect(await violationsOf(0, HOSTS['plain']!, plan)).toEqual(expected)
})
