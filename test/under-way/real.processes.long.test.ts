// A sample of the table on real threads and processes. One actor has the work of most rows under way at once, and is
// compared with its undisturbed run in a simulation.
import {
  type AnyBehavior,
  createSystem,
  node,
  type Place,
  type Ref,
  type System,
  type SystemOptions,
  thread,
} from '@troupe/actors'
import { expect, onTestFinished, test } from 'vitest'
import { forkForTest, ProcessCluster } from '../harness/processes.ts'
import { UNRELATED_MODULE } from './columns.ts'
import { lingerer } from './lingerer.ts'
import { collectReports, judge, play, type Run } from './play.ts'
import { ROW_NAMES, ROWS } from './rows.ts'
import { undisturbed } from './simulated.ts'
import { HOSTS, type Subject } from './subject.ts'

const rows = ROW_NAMES.filter(row => {
  const { turn, needs, hosts } = ROWS[row]
  return turn === undefined && needs !== 'ledger' && hosts === undefined
})
const expected = await undisturbed(rows, 'plain')

async function playOn(system: System, on: Place, disturb: (subject: Ref<Subject>) => unknown): Promise<Run> {
  const hosted = HOSTS.plain(Infinity) as AnyBehavior
  const subject = (await system.spawn(hosted, undefined, { on })) as unknown as Ref<Subject>
  const reports: string[] = []
  collectReports(system, reports)
  const stage = { system, hosted, subject, reports, loseThread: () => expect.unreachable() }
  return await play(stage, rows, { disturb: () => disturb(subject) })
}

async function playLeave(deadline: number): Promise<Run> {
  const cluster = new ProcessCluster()
  onTestFinished(() => cluster.end())
  const optionsOf = (name: string): SystemOptions => ({
    threads: 1,
    node: { name, listen: cluster.address(name), join: [cluster.address('a')] },
  })
  await using system = await createSystem(optionsOf('a'))
  const leaver = forkForTest(new URL('./node.ts', import.meta.url), [optionsOf('b')])
  await leaver.next()
  await expect.poll(() => system.nodes().filter(({ state }) => state === 'up').length).toBe(2)
  return await playOn(system, node('b'), () => leaver.ask(deadline))
}

test('a process that leaves waits for the work', async () => {
  expect(await playLeave(30_000)).toMatchObject({ outcome: expected.outcome, hasState: true })
})

test('a process that cannot wait cuts the work, and the state is kept', async () => {
  expect(judge(await playLeave(4_000), expected)).toBe('reported')
})

test('a move waits for the work', async () => {
  await using system = await createSystem({ threads: 2 })
  expect(await playOn(system, thread(1), subject => subject.with({ deadline: 30_000 }).move(thread(2)))).toEqual(
    expected,
  )
})

test('the upgrade of another behavior goes unnoticed', async () => {
  await using system = await createSystem({ threads: 1 })
  expect(await playOn(system, thread(1), () => system.upgrade(UNRELATED_MODULE, { deadline: 4_000 }))).toEqual(expected)
})

test('old threads that stay for their work leave room to replace a lost thread', async () => {
  await using system = await createSystem({ threads: 1 })
  collectReports(system, [])
  system.on('threadLost', () => {})
  const cuts: unknown[] = []
  for (let count = 0; count < 3; count++) {
    await (await system.spawn(lingerer, undefined, { on: thread(1) })).ask.hang()
    cuts.push((await system.upgrade(UNRELATED_MODULE, { deadline: 4_000 })).cut?.length)
  }
  expect(cuts).toEqual([undefined, undefined, 1])
  const ref = await system.spawn(lingerer, undefined, { on: thread(1) })
  await ref.ask.add()
  await expect(ref.ask.exit()).rejects.toMatchObject({ code: 'thread-lost' })
  expect(await ref.with({ deadline: 20_000 }).ask.add()).toBe(2)
})
