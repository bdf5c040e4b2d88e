// What one actor's code may do to a real thread without costing another actor its state.
import { mkdtempSync, rmdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { thread } from '@troupe/actors'
import { expect, test } from 'vitest'
import { villain } from './fixtures/losses.ts'
import { stage } from './fixtures/stage.ts'

test('exceptions in callbacks are emitted as events, a flood of them only as a count, and the thread continues', async () => {
  const on = await stage({ threads: 1 })
  const ref = await on.system.spawn(villain, undefined, { on: thread(1) })
  await ref.ask.add()
  await ref.ask.throwOutside(150)
  await on.until('unhandledRejection', ({ error }) => String(error).includes('50 more exceptions'))
  expect(on.events.unhandledRejection.filter(({ error }) => error instanceof SyntaxError)).toHaveLength(100)
  expect([await ref.ask.add(), on.events.fault, on.events.threadLost]).toEqual([2, [], []])
})

test('an uncaught exception in Troupe’s own code, unlike one in the user’s, ends the worker thread', async () => {
  const on = await stage({ threads: 1 })
  ;(await on.system.spawn(villain, undefined, { on: thread(1) })).tell.breakTimers()
  expect(String((await on.until('threadLost')).error)).toContain('JSON')
  expect(on.events.unhandledRejection).toEqual([])
})

test('a blocked thread is in health() until it goes on, and gets no new actors meanwhile', async () => {
  const on = await stage({ threads: 2, blockedAfter: 200 })
  const { system } = on
  const [ref] = await Promise.all([1, 2, 2, 2].map(n => system.spawn(villain, undefined, { on: thread(n) })))
  const gate = mkdtempSync(join(tmpdir(), 'troupe-gate-'))
  const blocked = ref!.with({ deadline: 60_000 }).ask.blockWhile(gate)
  await on.until('threadBlocked', event => event.thread === 1)
  expect(system.health().blockedThreads).toContain(1)
  expect(await (await system.spawn(villain)).ask.fine()).toBe('fine')
  rmdirSync(gate)
  await blocked
  await expect.poll(() => system.health().blockedThreads).toBeUndefined()
})
