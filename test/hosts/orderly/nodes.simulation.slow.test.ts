// A search: any number of nodes join and leave, together or right after each other, while calls go on. Each call is
// answered, none is forgotten, and Troupe has nothing to report.
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { addDuring, type Counter, countsOf, type Host, HOST_NAMES, HOSTS } from './counters.ts'

const FIRST_SEED = Number(process.env['SEED'] ?? 1)
const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 25) / 13)
const WAVES = 3
const NAMES = ['a', 'b', 'c', 'd', 'e', 'f', 'g']
/** Counts below this were lost, or come from an empty copy. An available copy may lag by a change or two. */
const HEAD_START = 1_000

/** Resolves with all that Troupe has reported. */
async function search(cluster: SimulatedNodes, host: Host): Promise<unknown[]> {
  const clock = cluster.system('a')
  const below = (limit: number): number => Math.floor(clock.random() * limit)
  const pick = (names: string[], count: number): string[] =>
    Array.from({ length: Math.min(count, names.length) }, () => names.splice(below(names.length), 1)[0]!)
  const running = new Map<string, Counter[]>()
  const reports: unknown[] = []
  const open = async (name: string): Promise<void> => {
    const system = cluster.system(name)
    system.on('fault', fault => reports.push(fault)).on('deadLetter', letter => reports.push(letter))
    system.on('log', ({ level, text }) => level !== 'info' && reports.push(text))
    running.set(name, await HOSTS[host](system))
  }
  const join = (name: string): Promise<void> => cluster.join(name).then(() => open(name))
  const leave = async (name: string): Promise<void> => {
    running.delete(name)
    reports.push(...(await cluster.leave(name)).left)
  }
  const each = async (names: string[], act: (name: string) => Promise<void>): Promise<void> => {
    const spreadMs = [0, 50, 1_500, undefined][below(4)]
    if (spreadMs === undefined) for (const name of names) await act(name)
    else await Promise.all(names.map(name => clock.sleep(below(spreadMs)).then(() => act(name))))
  }
  let count = HEAD_START
  const callDuring = async (caller: string, change: Promise<unknown>): Promise<void> => {
    const rounds = await addDuring(running.get(caller)!, change, () => clock.sleep(below(400)))
    expect(Math.min(...rounds.flat())).toBeGreaterThan(HEAD_START)
    count += rounds.length
  }

  for (const name of cluster.names) await open(name)
  await Promise.all(running.get('a')!.map(({ ask }) => ask.add(HEAD_START)))
  await clock.sleep(1_500)
  for (let wave = 0; wave < WAVES; wave++) {
    const old = [...running.keys()]
    const absent = NAMES.filter(name => !running.has(name))
    const fresh = pick(absent, 1 + below(3))
    await callDuring(old[0]!, each(fresh, join))
    const going = pick(old, below(2) === 0 ? old.length : 1 + below(3))
    await callDuring(fresh[0] ?? old[0]!, Promise.all([each(going, leave), each(pick(absent, below(2)), join)]))
  }
  await clock.sleep(3_000)
  for (const counters of running.values()) expect(await countsOf(counters)).toEqual(counters.map(() => count))
  return reports
}

const seeds = Array.from({ length: SEEDS }, (_, at) => FIRST_SEED + at)
test.each(HOST_NAMES.flatMap(host => seeds.map(seed => [host, seed] as const)))('%s, seed %i', async (host, seed) => {
  const reports = await simulateNodes(seed, cluster => search(cluster, host), { threads: seed % 2 })
  expect(reports, JSON.stringify(reports)).toEqual([])
})
