// An argument that cannot travel to a key is named as the caller wrote it, without the arguments that route it.
import { identity } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { tally } from './fixtures/keyed-actors.ts'

const user = identity<string>('user')

test('the error names the handler and the position among its own arguments', async () => {
  await simulate(1, async sim => {
    const key = (await sim.spawn(sharded(tally, { init: 0 }))).at('a')
    const [ask, tell] = [key.ask.note, key.tell.note] as unknown as ((...args: unknown[]) => unknown)[]
    const fn = (): void => {}
    await expect(ask!.call(key.ask, { fn })).rejects.toMatchObject({ path: '.fn', method: 'note', key: 'a' })
    await expect(ask!.call(key.with({ caller: user('ann') }).ask, 1, fn)).rejects.toThrow(
      /^note: arguments\[1\] is a function/,
    )
    expect(() => tell!.call(key.tell, fn)).toThrow(/^note: argument is a function/)
  })
})
