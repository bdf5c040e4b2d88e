import { simulate } from '@troupe/actors/testing'
import { expect, test, vi } from 'vitest'

test.for([1, null, ['list'], new URL('file:///')])(
  'send and receive ignore the further argument %o of a callback',
  extra =>
    simulate(1, async system => {
      const numbers = system.channel<number>({ capacity: 1 })
      await numbers.send(7, extra as never)
      expect(await numbers.receive(extra as never)).toMatchObject({ value: 7 })
    }),
)

test('a misspelt limit is named, and the value is sent', () =>
  simulate(1, async system => {
    using warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    const numbers = system.channel<number>({ capacity: 1 })
    await numbers.send(7, { timeout: 5 } as never)
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('send: there is no option "timeout"'))
    expect(await numbers.receive()).toMatchObject({ value: 7 })
  }))
