// What packages make hosts of: hosted behaviors, composed ones, refs with a route.
import { ActorStopped, InvalidCall, thread } from '@troupe/actors'
import { composed, hosted, keyed } from '@troupe/actors/hosting'
import { expect, test } from 'vitest'
import { counter } from './fixtures/actors.ts'
import { diary, friend, lists, routed, router, writer } from './fixtures/routers.ts'
import { onBoth, thrown } from './fixtures/stage.ts'

onBoth((the, threads) => {
  test('spawning a hosted behavior gives its handle, whose refs lead to the actors of keys', async () => {
    const all = await the().system.spawn(routed(friend, 'friends', [0, threads]))
    const [one, other] = [all.at('one'), all.at('other')]
    expect(await one.ask.tell(other, all)).toEqual(['one', 'other', 'third', 'friends/one'])
    expect([one.id, all.at('one').id]).toEqual(['friends/one', 'friends/one'])
    expect(JSON.stringify(one)).toBe('{"ref":"friends/one"}')
    await one.stop()
    expect(await one.ask.name()).toBe('one')
  })

  test('a sender’s messages keep their order while its thread finds the way, and then a shorter one', async () => {
    const { system } = the()
    const all = await system.spawn(routed(diary, 'diaries', [0, threads]))
    const from = await system.spawn(writer, undefined, { on: thread(threads) })
    const [there, here] = await Promise.all([from.ask.write(all.at('a'), 500), from.ask.write(all.at('b'), 500)])
    expect(there).toEqual(Array.from({ length: 500 }, (_, n) => n))
    expect(here).toEqual(there)
  })

  test('without anybody who knows the way, an ask fails, and says what is missing', async () => {
    const { system } = the()
    const events: unknown[] = []
    system.on('spawnFailed', ({ behavior }) => events.push(behavior))
    const lost = keyed(system, diary, lists, 'nobody’s').at('x')
    const error = await thrown(lost.ask.notes())
    expect(error).toBeInstanceOf(ActorStopped)
    expect(error.message).toMatch(/there is no group 'nobody’s'/)
    expect(events).toEqual(['way to routers'])
  })

  test('a child with such a ref stands beside its router', async () => {
    const { system } = the()
    const one = await system.spawn(router(friend, 'wrong'))
    const other = await system.spawn(counter, 1)
    expect(await one.ask.wrongly('other', other)).toMatch(/needs a ref of a group/)
    for (const how of ['on', 'name'] as const) {
      expect(await one.ask.wrongly(how, other)).toMatch(/runs beside its router/)
    }
  })

  test('what makes no sense is refused', async () => {
    const { system } = the()
    expect(() => hosted(undefined as never)).toThrow(InvalidCall)
    expect(() => keyed(system, friend, lists, '')).toThrow(/a group has a name/)
    const bad = composed(import.meta, 'bad', () => ({ state: () => 0, handlers: {}, hadlers: {} }) as never)
    expect(() => bad(friend, 0)).toThrow(/there is no option 'hadlers'/)
    expect(() => bad({} as never, 0)).toThrow(/the first argument must be a behavior/)
    const all = await system.spawn(routed(friend, 'moveless', [0]))
    expect(await thrown(system.move(all.at('x'), thread(0)))).toBeInstanceOf(InvalidCall)
  })
})
