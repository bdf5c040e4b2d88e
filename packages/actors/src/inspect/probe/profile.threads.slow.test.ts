import { test } from 'vitest'
import { account } from '../../../test/fixtures/inspected.ts'
import { sample } from '../../core/balance/sampling.ts'
import { inspect } from '../../dashboard/dashboard.ts'
import { receiver } from '../../hosting/host.ts'
import { createSystem } from '../../system/create-system.ts'

const patient = { timeout: 30_000, interval: 250 }

test.concurrent('turns are sampled only while somebody watches', async ({ expect }) => {
  await using system = await createSystem({ threads: 0 })
  const { scheduler } = receiver(system).core
  const [inspector, ref] = [await inspect(system), await system.spawn(account)]
  await inspector.view('locks')
  expect(scheduler.sampler).toBeUndefined()
  await inspector.view('actors')
  await ref.ask.deposit(0n)
  expect(scheduler.sampler?.observer).toBeDefined()
  await expect.poll(() => scheduler.sampler, patient).toBeUndefined()
  expect(await ref.ask.deposit(1n)).toBe(1n)

  // A second sampling counts from 0, and not from where the first has ended.
  await inspector.view('actors')
  for (let i = 0; i < 3; i++) await ref.ask.deposit(1n)
  expect(scheduler.sampler!.turns).toBe(3)
})

test.concurrent('the balancer keeps its sampler when the watchers have gone', async ({ expect }) => {
  await using system = await createSystem({ threads: 0 })
  const { core } = receiver(system)
  await (await inspect(system)).view('actors')
  const { sampler } = core.scheduler
  sample(core)
  await expect.poll(() => sampler!.observer, patient).toBeUndefined()
  expect(core.scheduler.sampler).toBe(sampler)
})
