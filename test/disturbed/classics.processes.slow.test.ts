// The classic programs on real threads and processes, all at once. Their actors start on node b, and then either move
// from thread to thread, or are taken off b by its leave.
import { type AnyRef, createSystem, node, type System, type SystemOptions, thread } from '@troupe/actors'
import { sqlite } from '@troupe/actors/persistent'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { forkForTest, ProcessCluster, type TestProcess } from '../harness/processes.ts'
import { CLASSICS } from './classics/all.ts'
import { problemsOf } from './play.ts'

type Spawn = (what: object, init: unknown, options?: object) => Promise<AnyRef>

const programs = Object.entries(CLASSICS)
const RESULTS = Object.fromEntries(programs.map(([name, { result }]) => [name, result]))

async function twoNodes(): Promise<{ a: System; b: TestProcess; problems: string[] }> {
  const cluster = new ProcessCluster()
  const file = join(cluster.folder, 'store.sqlite')
  const optionsOf = (name: string): SystemOptions => ({
    threads: 1,
    askDeadline: 60_000,
    node: { name, listen: cluster.address(name), join: [cluster.address('a')], within: 60_000 },
  })
  onTestFinished(() => cluster.end())
  const a = await createSystem({ ...optionsOf('a'), store: sqlite(file) })
  onTestFinished(() => a.close())
  const b = forkForTest(new URL('./node.ts', import.meta.url), [optionsOf('b'), file])
  await b.next()
  await expect.poll(() => a.nodes().filter(({ state }) => state === 'up').length).toBe(2)
  return { a, b, problems: problemsOf(a) }
}

/** Runs all programs. `place` spawns their plain actors, as a group places its own. */
async function runAll(system: System, place: (spawn: (options?: object) => Promise<AnyRef>) => Promise<AnyRef>) {
  const start = system.spawn.bind(system) as Spawn
  const spawn: Spawn = (what, init) =>
    'handlers' in what ? place(options => start(what, init, options)) : start(what, init)
  const stage = { spawn, go: system.go.bind(system), channel: system.channel.bind(system) } as unknown as System
  return Object.fromEntries(
    await Promise.all(programs.map(async ([name, { run }]) => [name, await run(stage)])),
  ) as object
}

test('they give their results while their actors move', async () => {
  const { a, problems } = await twoNodes()
  const tours: Promise<void>[] = []
  const tour = async (ref: AnyRef): Promise<void> => {
    for (const to of [thread(1), node('b', 0), thread(0), node('b', 1), thread(1)]) await ref.move(to)
  }
  const results = await runAll(a, async spawn => {
    const ref = await spawn({ on: node('b') })
    // A program may stop its actor on the way: between two moves, or while one is requested.
    const isStopped = ({ name, message }: Error): boolean =>
      name === 'ActorStopped' || (name === 'MoveFailed' && message.endsWith('it is being stopped'))
    tours.push(tour(ref).catch((error: Error) => void (isStopped(error) || problems.push(error.message))))
    return ref
  })
  await Promise.all(tours)
  expect({ results, problems }).toEqual({ results: RESULTS, problems: [] })
})

test('they give their results while the process of their actors leaves', async () => {
  const { a, b, problems } = await twoNodes()
  const spawnsOnB: Promise<AnyRef>[] = []
  const leaving = Promise.withResolvers<{ moved: number; problems: string[] }>()
  const results = await runAll(a, spawn => {
    if (spawnsOnB.length > programs.length) return spawn()
    spawnsOnB.push(spawn({ on: node('b') }))
    if (spawnsOnB.length > programs.length) leaving.resolve(Promise.all(spawnsOnB).then(() => b.ask('leave')))
    return spawnsOnB.at(-1)!
  })
  const left = await leaving.promise
  expect({ results, problems: [...problems, ...left.problems] }).toEqual({ results: RESULTS, problems: [] })
  expect(left.moved).toBeGreaterThan(5)
})
