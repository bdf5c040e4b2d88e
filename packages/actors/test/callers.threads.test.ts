// Who calls is data of one message, wherever the actor is, and whatever stands around it.
import { InvalidCall, thread } from '@troupe/actors'
import { expect, test } from 'vitest'
import { guest, logged, room, user } from './fixtures/rooms.ts'
import { onBoth, thrown } from './fixtures/stage.ts'

const ann = { caller: user({ name: 'ann' }) }

onBoth((the, threads) => {
  const far = { on: thread(threads) }

  test('a handler sees who calls, of that message alone', async () => {
    const ref = await the().system.spawn(room, undefined, far)
    const as = ref.with(ann)
    const all = [as.ask.name(), ref.ask.who(), as.ask.who(), as.ask.say('hi'), ref.ask.say('ho')]
    expect(await Promise.all(all)).toEqual(['ann', undefined, ann.caller, 1, 2])
    as.tell.say('told')
    expect(await ref.ask.lines()).toEqual(['ann: hi', 'somebody: ho', 'ann: told'])
    expect(await as.ask.reading()).toBe('ann')
    expect(await as.ask.saySlowly('')).toBe('ann')
  })

  test('who is nobody of that kind is refused', async () => {
    const ref = await the().system.spawn(room, undefined, far)
    for (const one of [ref, ref.with({ caller: guest(5) })]) {
      const error = await thrown(one.ask.name())
      expect(error).toMatchObject({ code: 'unauthorized', message: 'only a user can do this', method: 'name' })
    }
    expect(() => ref.with({ caller: { name: 'ann' } as never })).toThrow(InvalidCall)
  })

  test('it is handed on by hand, or with the message itself', async () => {
    const { system } = the()
    const ref = await system.spawn(room, undefined, far)
    const other = await system.spawn(room)
    const as = ref.with(ann)
    expect(await as.ask.pass(other)).toBe(undefined)
    expect(await as.ask.passOn(other)).toEqual(ann.caller)
    expect(await ref.ask.passOn(other)).toBe(undefined)
    expect(await as.ask.forward(other)).toEqual(ann.caller)
    expect(await ref.ask.forward(other)).toBe(undefined)
  })

  test('a wrapper sees it, and what is in it', async () => {
    const ref = await the().system.spawn(logged(room), undefined, far)
    expect(await ref.with(ann).ask.name()).toBe('ann')
    expect(await ref.ask.callers()).toEqual([['name', { name: 'ann' }]])
  })

  test('it moves with the message that waits', async () => {
    const { system } = the()
    const ref = await system.spawn(room)
    const moved = ref.move(thread(0)).catch(() => {})
    const names = Array.from({ length: 20 }, (_, n) => ref.with({ caller: user({ name: `${n}` }) }).ask.name())
    await moved
    expect(await Promise.all(names)).toEqual(Array.from({ length: 20 }, (_, n) => `${n}`))
  })
})
