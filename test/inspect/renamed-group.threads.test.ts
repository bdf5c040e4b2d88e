// A wrapper that is added or removed changes a group's default name, which must not hide its stored keys in silence.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, type System, wrapper } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { persistent } from '@troupe/actors/persistent'
import { sharded, singleton } from '@troupe/ring'
import { expect, onTestFinished, test } from 'vitest'

const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 0 }),
  handlers: { add: (ctx, amount: number) => (ctx.state.balance += amount) },
})
const logged = wrapper(import.meta, { name: 'logged', state: () => ({}), around: (_ctx, call, next) => next(call) })
const wrapped = logged(account)

test.for([
  ['added', account, wrapped],
  ['removed', wrapped, account],
] as const)(
  'the spawn of a persistent group is refused, naming the stored group, when a wrapper is %s',
  async ([, before, after]) => {
    const dataDir = mkdtempSync(join(tmpdir(), 'troupe-renamed-'))
    onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
    async function withSystem<T>(work: (system: System) => Promise<T>): Promise<T> {
      await using system = await createSystem({ threads: 0, dataDir })
      return await work(system)
    }
    const add = async (system: System, one: typeof account, amount: number, options = {}): Promise<number> =>
      await (await system.spawn(sharded(persistent(one), options))).at('ann').ask.add(amount)
    const advice = `{ name: '${before.name}' }`
    await withSystem(system => add(system, before, 100))
    await withSystem(async system => {
      await expect(add(system, after, 0)).rejects.toThrow(advice)
      await expect(system.spawn(singleton(persistent(after)))).rejects.toThrow(advice)
      // A name that the program gives is meant.
      expect(await add(system, after, 0, { name: after.name })).toBe(0)
      const { problems } = await (await inspect(system)).view('problems')
      expect(problems).toMatchObject([{ kind: 'unspawned-group', advice: expect.stringContaining(advice) }])
    })
    const both = async (system: System): Promise<number[]> => [
      await add(system, before, 0),
      await add(system, after, 0),
    ]
    expect(await withSystem(both)).toEqual([100, 0])
  },
)
