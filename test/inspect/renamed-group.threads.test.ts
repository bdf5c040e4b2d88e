// A wrapper that is added or removed changes a group's default name, which must not hide its stored keys in silence.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { behavior, createSystem, wrapper } from '@troupe/actors'
import { inspect } from '@troupe/actors/dashboard'
import { persistent } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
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
] as const)('the log and the inspector give the stored name when a wrapper is %s', async ([, before, after]) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'troupe-renamed-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }))
  async function reportsOf(amount: number, ...behaviors: (typeof account)[]): Promise<unknown[]> {
    const reports: string[] = []
    await using system = await createSystem({ threads: 0, dataDir })
    system.on('log', ({ text }) => reports.push(text))
    for (const one of behaviors) await (await system.spawn(sharded(persistent(one)))).at('ann').ask.add(amount)
    const { problems } = await (await inspect(system)).view('problems')
    return [...reports, ...problems.filter(({ kind }) => kind === 'unspawned-group').map(({ advice }) => advice)]
  }
  const advice = expect.stringContaining(`{ name: '${before.name}' }`)
  expect(await reportsOf(100, before)).toEqual([])
  expect(await reportsOf(0, after)).toEqual([advice, advice])
  expect(await reportsOf(0, before, after)).toEqual([])
})
