// What is printed of a system's events while nobody listens.
import { format } from 'node:util'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { DeadReason } from '../../core/actors/dead-letters.ts'
import type { ActorId } from '../../core/errors.ts'
import { MAILBOX_FULL } from '../../core/actors/dead-letters.ts'
import { Printer } from './printer.ts'
import { behavior, createSystem, thread } from '../../index.ts'

const printed = vi.spyOn(console, 'error')
beforeEach(() => void printed.mockClear().mockImplementation(() => {}))
afterEach(() => void printed.mockReset())

const lines = (): unknown[] => printed.mock.calls.map(([text]) => text)
const letter = (to: string, reason: DeadReason, count = 1) => ({ to: to as ActorId, method: 'put', reason, count })

test('dead letters that somebody will miss: once for each actor, method and reason', () => {
  const printer = new Printer()
  for (const reason of ['full', 'full', 'unknown', 'unreadable', 'stopped', 'expired', 'lost'] as const)
    printer.print('deadLetter', letter('box#0.0.1', reason, 3))
  printer.print('deadLetter', letter('', 'full'))
  expect(lines()).toEqual([
    `3 dead letters to box #1 (from thread 0), method put: ${MAILBOX_FULL}`,
    '3 dead letters to box #1 (from thread 0), method put: it has no such method',
    '3 dead letters to box #1 (from thread 0), method put: their arguments cannot be read on its thread or node; see that each codec is registered there',
    `a dead letter to many actors: ${MAILBOX_FULL}`,
  ])
})

test('however many actors, they do not fill the screen', () => {
  const printer = new Printer()
  for (let n = 0; n < 1_000; n++) printer.print('deadLetter', letter(`box#0.0.${n}`, 'full'))
  expect(lines()).toHaveLength(100)
})

test('no text or error can fake a line or control the terminal, whether or not the event names a key', () => {
  const printer = new Printer()
  const text = 'a\ninfo fake: line\r\x1b[31m\u2028%s'
  const error = new Error(text, { cause: new Error(text) })
  printer.print('log', { actor: 'gateway' as ActorId, level: 'warn', text, data: error })
  printer.print('log', { actor: 'gateway' as ActorId, level: 'warn', text: 'plain', data: text })
  printer.print('threadLost', { thread: 1, error })
  printer.print('minority', { why: text })
  expect(printed).toHaveBeenCalledTimes(4)
  for (const values of printed.mock.calls) {
    expect(format(...values)).toContain(String.raw`info fake: line\u{d}\u{1b}[31m\u{2028}%s`)
    expect(format(...values)).not.toMatch(/^info fake/m)
  }
})

test('what becomes of threads', () => {
  const printer = new Printer()
  const actor = 'box#1.0.1' as ActorId
  const error = new Error('fog')
  printer.print('threadBlocked', { thread: 1, ms: 2_000, actor, method: 'put' })
  printer.print('threadBlocked', { thread: 0, ms: 2_000, actor: undefined, method: undefined })
  printer.print('threadLost', { thread: 1, error })
  printer.print('threadReplaced', { thread: 1, by: 3 })
  printer.print('threadNotReplaced', { thread: 3, why: 'there are no more' })
  printer.print('threadStuck', { thread: 1 })
  printer.print('threadFull', { thread: 2, heap: 0.861 })
  expect(lines()).toEqual([
    'thread 1 has been blocked for 2000 ms by box #1 (from thread 1), method put; run long computations with run()',
    'thread 0 has been blocked for 2000 ms; run long computations with run()',
    'thread 1 has ended:',
    'thread 3 is not replaced: there are no more',
    'thread 1 is in a native call and cannot be ended; the process cannot exit before that call returns',
    'the heap of thread 2 is 86 % full: it takes no new actors while another thread has room',
  ])
})

test('a vault that is full: once for each thread, whoever finds it so', () => {
  const printer = new Printer()
  for (const [n, thread] of [1, 1, 2].entries())
    printer.print('vaultFull', { actor: `box#1.0.${n + 1}` as ActorId, thread, bytes: 1_000 })
  const rest =
    'and others for which there is no room, cannot be started again if that thread is lost; raise createSystem({ vault })'
  expect(lines()).toEqual([
    `the vault of thread 1 is full (1000 bytes): box #1 (from thread 1), ${rest}`,
    `the vault of thread 2 is full (1000 bytes): box #3 (from thread 1), ${rest}`,
  ])
})

const box = behavior(import.meta, {
  name: 'box',
  state: () => 0,
  handlers: {
    put() {},
    boom() {
      throw new Error('boom')
    },
  },
  mailbox: { capacity: 10 },
  supervision: { onFault: 'restart' },
})

test('a program that listens hears of them, and then nothing is printed', async () => {
  await using system = await createSystem({ threads: 0 })
  const ref = await system.spawn(box, undefined, { on: thread(0) })
  const overflow = async (): Promise<void> => {
    for (let n = 0; n < 15; n++) ref.tell.put()
    await ref.ready()
  }
  await overflow()
  await expect(ref.ask.boom()).rejects.toThrow('boom')
  const name = `box #${ref.id.split('.').at(-1)} (from thread 0)`
  const said = [`5 dead letters to ${name}, method put: ${MAILBOX_FULL}`, `fault in ${name}, method boom (restart):`]
  said.push('The actor restarts, so its state in memory was reset.')
  expect(lines()).toEqual(said)
  let heard = 0
  system.on('deadLetter', ({ count }) => (heard += count))
  await overflow()
  expect(heard).toBe(5)
  expect(lines()).toEqual(said)
})

test('the restart of a supervised goroutine is not reported as a loss of state', () => {
  new Printer().print('fault', { actor: 'poll', method: 'body', error: new Error('boom'), decision: 'restart' })
  expect(lines()).toEqual([expect.stringContaining('(restart)')])
})

test('a key is named, and can neither begin a line nor command the terminal', () => {
  const printer = new Printer()
  const key = 'a\n\u001b[2J%s'
  const about = { actor: `accounts/${key}`, key }
  printer.print('log', { ...about, level: 'warn', text: `${about.actor}: late`, data: undefined })
  printer.print('fault', { ...about, method: 'put', error: new Error(`no ${key}`), decision: 'resume' })
  printer.print('deadLetter', { ...letter('box#0.0.1', 'full'), key })
  expect(printed.mock.calls).toHaveLength(3)
  for (const call of printed.mock.calls) {
    const text = format(...call)
    expect(text).toContain(String.raw` 'a\u{a}\u{1b}[2J%s'`)
    expect(text).not.toContain('\u001b')
    expect(text).not.toMatch(/\n\S/)
  }
})
