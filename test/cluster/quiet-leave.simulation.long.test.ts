// Nodes leave in order, one after the other, while all nodes use sharded, replicated and available actors and locks.
// Nothing goes wrong, so no node may report a fault, a failed spawn, a warning or a dead letter of Troupe's own.
//
// SEEDS and SEED in the environment run more, or others.
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { choicesOf } from '../blocked/choices.ts'
import { type Kind, KINDS, open } from '../blocked/workloads.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 50) / 25)
const FIRST_SEED = Number(process.env['SEED'] ?? 0)

/** Returns what the nodes have reported. */
async function run(cluster: SimulatedNodes, seed: number, kind: Kind): Promise<string[]> {
  const random = choicesOf(seed)
  const client = cluster.system('c')
  const reports: string[] = []
  const members = new Set<string>()
  const start = async (name: string): Promise<void> => {
    const system = cluster.system(name)
    const report = (text: string): void => void reports.push(`${name}: ${text}`)
    system.on('fault', ({ actor, method, error }) => report(`fault of ${actor}.${method}: ${String(error)}`))
    system.on('spawnFailed', ({ behavior, error }) => report(`spawn of ${behavior}: ${String(error)}`))
    system.on('unhandledRejection', ({ error }) => report(`rejection: ${String(error)}`))
    system.on('nameLost', ({ actor }) => report(`${actor} has lost its name`))
    system.on('deadLetter', ({ to, method, reason }) => report(`dead letter for ${to}.${method}: ${reason}`))
    system.on('log', ({ level, text }) => (level === 'warn' || level === 'error') && report(text))
    const use = await open(system, kind)
    members.add(name)
    const load = async (): Promise<void> => {
      while (members.has(name)) {
        await use().catch((error: unknown) => members.has(name) && report(`a call has failed: ${String(error)}`))
        await client.sleep(random.below(30))
      }
    }
    void load()
  }
  for (const name of cluster.names) await start(name)
  for (const name of random.below(2) === 0 ? ['a', 'b'] : ['b', 'a']) {
    await cluster.join(`new-${name}`)
    await start(`new-${name}`)
    await client.sleep(random.below(300))
    members.delete(name)
    expect((await cluster.leave(name)).left).toEqual([])
  }
  await client.sleep(500)
  members.clear()
  await client.sleep(500)
  return [...reports]
}

const cases = KINDS.flatMap(kind => Array.from({ length: SEEDS }, (_, at) => [kind, FIRST_SEED + at] as const))
test.each(cases)(
  'a leave under load of %s actors reports nothing: seed %i',
  { timeout: 120_000 },
  async (kind, seed) => {
    const options = { nodes: 3, threads: 1 + (seed % 2), steps: 5e6 }
    expect(await simulateNodes(seed, cluster => run(cluster, seed, kind), options)).toEqual([])
  },
)
