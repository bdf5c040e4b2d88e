// Actors by key: who calls reaches them through their shards, and they are followed as any other.
import { createSystem } from '@troupe/actors'
import { available, copies, ownersOf, sharded } from '@troupe/ring'
import { expect, test, vi } from 'vitest'
import { post } from './fixtures/posts.ts'
import { notice, room, said, user } from './fixtures/visited-rooms.ts'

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

test('a cached copy answers a readonly call that has a caller, and refuses others by their name', async () => {
  await using system = await createSystem({ threads: 0 })
  await system.spawn(sharded(notice, { shards: 1 }))
  const hall = copies(system, notice, { within: 50 }).at('hall')
  const ann = hall.with({ caller: user('ann') })
  expect(await ann.ask.read()).toBe('welcome, ann')
  await expect(ann.ask.write('hi')).rejects.toMatchObject({ code: 'not-readonly', data: { method: 'write' } })
})

test('ownersOf takes a ref that has a caller', async () => {
  await using system = await createSystem({ threads: 0 })
  const ref = await system.spawn(available(post, { durable: false }))
  const owners = ownersOf(ref.with({ caller: user('ann') }))
  expect(await owners.inspect()).toMatchObject([{ shards: 1 }])
  await expect(owners.replace('x')).rejects.toThrow("there is no node 'x'")
})
