// Actors by key: who calls reaches them through their shards, and they are followed as any other.
import { createSystem } from '@troupe/actors'
import { sharded } from '@troupe/ring'
import { expect, test, vi } from 'vitest'
import { room, said, user } from './fixtures/visited-rooms.ts'

test.each([{ threads: 0 }, { threads: 2 }])(
  'who calls reaches the actor of a key: $threads threads',
  async ({ threads }) => {
    await using system = await createSystem({ threads })
    const rooms = await system.spawn(sharded(room, { shards: 4 }))
    const ann = rooms.at('red').with({ caller: user('ann') })
    expect(await Promise.all([ann.ask.who(), ann.ask.say('hi'), rooms.at('red').ask.say('ho')])).toEqual(['ann', 1, 2])
    await expect(rooms.at('red').ask.who()).rejects.toMatchObject({ code: 'unauthorized' })
  },
)

test('who follows a key hears its next actor, too, and keeps it from being idle', async () => {
  await using system = await createSystem({ threads: 1 })
  const rooms = await system.spawn(sharded(room, { shards: 4 }))
  const heard: string[] = []
  const stop = said.on(system, rooms.at('red'), text => heard.push(text))
  rooms.at('red').tell.say('one')
  rooms.at('blue').tell.say('other')
  await expect.poll(() => heard).toEqual(['red: undefined says one'])
  await rooms.at('red').stop()
  await vi.waitFor(async () => {
    await rooms.at('red').ask.say('two')
    expect(heard.length).toBeGreaterThan(1)
  }, 30_000)
  expect(heard[1]).toBe('red: undefined says two')
  stop()
})
