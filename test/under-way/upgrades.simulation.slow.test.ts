// Hot upgrades that have a short deadline, wait for work, or follow each other.
import { persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import type * as Versions from './versions.ts'

type Scenario = (sim: Simulation, first: typeof Versions, urlOf: (version: number) => URL) => Promise<void>
let copies = 0

async function withoutReports(threads: number, run: Scenario): Promise<void> {
  const file = `./versions.ts?copy=${++copies}`
  const urlOf = (version: number): URL => new URL(`${file}&version=${version}`, import.meta.url)
  const first = (await import(urlOf(1).href)) as typeof Versions
  const reports: unknown[] = []
  const play = (sim: Simulation): Promise<void> => {
    sim.on('fault', ({ error }) => reports.push(error))
    sim.on('log', ({ text }) => reports.push(text))
    return run(sim, first, urlOf)
  }
  await simulate(1, play, { threads })
  expect(reports).toEqual([])
}

test.for([2_000, 6_000, 60_000])('a goroutine has half of a deadline of %i ms', deadline =>
  withoutReports(1, async (sim, { napper }, urlOf) => {
    const ref = await sim.spawn(napper)
    await ref.ask.nap(deadline * 0.45)
    const { cut } = await sim.upgrade(urlOf(2), { deadline })
    await sim.sleep(10_000)
    expect([cut, await ref.ask.woke()]).toEqual([undefined, 2])
  }),
)

test.for([0, 1])('an available key that starts in an upgrade has the fields of its code, %i threads', threads =>
  withoutReports(threads, async (sim, { merging }, urlOf) => {
    const group = await sim.spawn(sharded(available(merging, { durable: false })))
    await group.at('busy').ask.nap(3_000)
    const upgraded = sim.upgrade(urlOf(2))
    await sim.sleep(1_000)
    expect(await group.at('new').ask.version()).toBe(1)
    await upgraded
    expect(await group.at('new').ask.version()).toBe(2)
  }),
)

test.for([0, 1])('keys follow one upgrade after another, %i threads', threads =>
  withoutReports(threads, async (sim, { napper, merging }, urlOf) => {
    const groups = [
      await sim.spawn(sharded(napper, { name: 'live', shards: 2 })),
      await sim.spawn(sharded(persistent(napper), { shards: 2 })),
      await sim.spawn(sharded(available(merging, { durable: false }))),
    ]
    for (const version of [1, 2, 3, 4]) {
      if (version > 1) await sim.upgrade(urlOf(version))
      const asks = groups.flatMap(group => ['old', `new ${version}`].map(key => group.at(key).ask.version()))
      expect(await Promise.all(asks)).toEqual(asks.map(() => version))
    }
    await sim.sleep(10_000)
  }),
)
