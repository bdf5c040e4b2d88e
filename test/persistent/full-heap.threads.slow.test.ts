// Stored keys that would fill a heap several times leave it, or are refused. No thread ends, and the operator sees it.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createSystem } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { prometheus } from '@troupe/actors/metrics'
import { persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test } from 'vitest'
import { page } from './heavy-page.ts'

const KEYS = 1_200

async function smallSystem() {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-full-heap-'))
  const resourceLimits = { maxOldGenerationSizeMb: 128, maxYoungGenerationSizeMb: 6 }
  const system = await createSystem({ dataDir, threads: 1, askDeadline: 60_000, resourceLimits })
  const losses: unknown[] = []
  system.on('threadFull', () => {}).on('storeChanged', () => {})
  system.on('threadLost', lost => losses.push(lost)).on('deadLetter', letter => losses.push(letter))
  onTestFinished(async () => {
    await system.close()
    rmSync(dataDir, { recursive: true })
  })
  return { system, losses }
}
/** Returns the distinct replies and errors of one call to each key. */
async function callAll(call: (key: string) => Promise<number>): Promise<unknown[]> {
  const outcomes = new Set<unknown>()
  let next = 0
  const work = async (): Promise<void> => {
    while (next < KEYS) outcomes.add(await call(`${next++}`).catch(({ code, ran }) => `${code}, ran: ${ran}`))
  }
  await Promise.all(Array.from({ length: 8 }, work))
  return [...outcomes]
}

test('idle keys leave a heap that fills up, and keep their state', { timeout: 120_000 }, async () => {
  const { system, losses } = await smallSystem()
  const pages = await system.spawn(sharded(persistent(page)))
  const inMemory = (await system.spawn(sharded(page, { name: 'in memory', idle: 600_000 }))).at('a')
  for (const likes of [1, 2]) {
    expect(await inMemory.ask.like()).toBe(likes)
    expect(await callAll(key => pages.at(key).ask.like())).toEqual([likes])
  }
  expect(losses).toEqual([])
  await using metrics = await prometheus(system)
  await expect.poll(metrics.text, { timeout: 20_000 }).toMatch(/troupe_overload_evictions\S* [1-9]/)
})

test('where no key may leave, new ones are refused and the others are served', { timeout: 120_000 }, async () => {
  const { system, losses } = await smallSystem()
  await using metrics = await prometheus(system)
  const inspector = await inspect(system)
  const pages = await system.spawn(sharded(persistent(page), { idle: Infinity }))
  expect(await callAll(key => pages.at(key).ask.like())).toEqual([1, 'not-stored, ran: no'])
  expect((await inspector.view('problems')).problems.map(({ kind }) => kind)).toContain('overload')
  expect(await pages.at('0').ask.like()).toBe(2)
  await expect.poll(metrics.text, { timeout: 20_000 }).toMatch(/troupe_overload_refusals\S*memory\S* [1-9]/)
  expect(losses).toEqual([])
})
