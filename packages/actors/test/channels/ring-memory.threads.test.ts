// The ring memory of an ended thread is reused once its slot is vacated. Only real threads have slots.
import { thread } from '@troupe/actors'
import { expect, onTestFinished, test } from 'vitest'
import { createTestSystem } from '../../../../test/harness/system.ts'
import { chanOf } from './cores.ts'
import { crash, fill } from './programs/fill.ts'

const COUNT = 400
const VALUE_BYTES = 20_000

test.each([
  { when: 'it is replaced', options: { threads: 2 } },
  { when: 'it is not replaced', options: { threads: 2, replaceThreads: false } },
  { when: 'other threads are dormant', options: { replaceThreads: false } },
])('the ring memory of a crashed thread is freed without a later thread start, if $when', async ({ options }) => {
  const system = await createTestSystem(options)
  onTestFinished(() => system.close())
  system.on('threadLost', () => {})
  const channel = system.channel<Uint8Array>({ capacity: COUNT })
  await system.go(fill(channel, COUNT, VALUE_BYTES), { on: thread(1) }).done
  const { arena } = chanOf(channel).core.channels.ensureRings()
  const full = arena.takenBytes
  expect(full).toBeGreaterThan((COUNT * VALUE_BYTES) / 2)
  await expect(system.go(crash(), { on: thread(1) }).done).rejects.toMatchObject({ code: 'thread-lost' })
  await expect.poll(() => arena.takenBytes, { timeout: 10_000 }).toBeLessThan(full / 4)
  for (let n = 0; n < COUNT; n++) expect((await channel.receive()).value).toHaveLength(VALUE_BYTES)
})
