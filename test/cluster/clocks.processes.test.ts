// A system whose clock is set goes by the time of its cluster or its database, and says so once.
import { behavior, createSystem, type System } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { persistent, postgres } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test, vi } from 'vitest'
import { hasPostgres, PostgresServer } from '../../packages/actors/test/fixtures/postgres-server.ts'

/** The machine's clock is the `Date.now` that Troupe finds when it is imported. */
const machine = vi.hoisted(() => {
  const clock = { realNow: Date.now, stepMs: 0 }
  Date.now = () => clock.realNow() + clock.stepMs
  return clock
})
function setClock(stepMs: number): void {
  machine.stepMs = stepMs
  onTestFinished(() => void (machine.stepMs = 0))
}

const HOUR_MS = 3_600_000
const patient = { timeout: 20_000 }
const watch = behavior(import.meta, { name: 'watch', state: () => ({}), handlers: { now: ctx => ctx.now() } })

async function expectToKeepTime(system: System, stepMs: number, warning: string): Promise<void> {
  const log: string[] = []
  system.on('log', ({ text }) => log.push(text))
  const [actor, inspector] = [await system.spawn(watch), await inspect(system)]
  const problems = async (): Promise<string[]> => (await inspector.view('problems')).problems.map(({ kind }) => kind)
  setClock(stepMs)
  await expect.poll(problems, patient).toContain('wrong-clock')
  expect(Math.abs((await actor.ask.now()) - machine.realNow())).toBeLessThan(HOUR_MS / 2)
  setClock(0)
  await expect.poll(problems, patient).not.toContain('wrong-clock')
  expect(log).toEqual([expect.stringMatching(warning)])
}

test('a node goes by the time of its cluster', async () => {
  const cluster = `clocks-${process.pid}`
  await using a = await createSystem({ threads: 0, node: { name: 'a', cluster } })
  await using b = await createSystem({ threads: 0, node: { name: 'b', cluster, join: ['a'] } })
  a.on('log', () => {})
  await expectToKeepTime(b, HOUR_MS, String.raw`this node is 3\d+ s ahead of the cluster's time`)
})

test.skipIf(!hasPostgres)('a process goes by the time of PostgreSQL', async () => {
  const server = await PostgresServer.start()
  onTestFinished(() => server.close())
  await using system = await createSystem({ threads: 0, store: postgres(server.url) })
  await expectToKeepTime(system, -HOUR_MS, String.raw`this node is 3\d+ s behind the database's time`)
})

test.skipIf(!hasPostgres).for([
  ['correctClock: false', false, "behind the database's time. Set"],
  ['a clock that has differed from the start', true, 'ahead of the clock of this node, and no majority'],
] as const)('with %s, a process keeps its own time, and warns', async ([, correctClock, warning]) => {
  const server = await PostgresServer.start()
  onTestFinished(() => server.close())
  if (correctClock) setClock(-HOUR_MS)
  await using system = await createSystem({ threads: 0, store: postgres(server.url), correctClock })
  const log: string[] = []
  system.on('log', ({ text }) => log.push(text))
  const actor = (await system.spawn(sharded(persistent(watch)))).at('one')
  await actor.ask.now()
  setClock(-HOUR_MS)
  await expect.poll(() => log, patient).toEqual([expect.stringContaining(warning)])
  expect(Math.abs((await actor.ask.now()) - Date.now())).toBeLessThan(HOUR_MS / 2)
})
