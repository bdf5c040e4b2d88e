// The pace of sweeps.
import { expect, test, vi } from 'vitest'
import { elapse, fakeClock, sleep } from '../../../test/fixtures/fake-clock.ts'
import { ThreadPhase } from '../../core/thread-phase.ts'
import { Sweeper } from './sweeper.ts'

/** Each sweep takes 10 ms and finds `due` keys, which answer after `answerMs`. */
function newSweeper(due = 0, answerMs = 0) {
  const core = { platform: fakeClock(), phase: new ThreadPhase() }
  const sweptAt: number[] = []
  const items = Array.from({ length: due }, (_, key) => ({ group: 'g', key }))
  const sweep = (): Promise<object> => (sweptAt.push(Date.now()), sleep(10).then(() => ({ items, more: due > 0 })))
  const wake = vi.fn<() => Promise<void>>(() => sleep(answerMs))
  const groups = new Map([['g', { at: () => ({ with: () => ({ askUnknown: wake }) }) }]])
  const sweeper = new Sweeper(core as never, { sweep, scheduleSweep: core.platform.later } as never, groups as never)
  return { core, sweeper, sweptAt, wake }
}

test('a thread that has spawned a group keeps its pace when it also hosts keys', async () => {
  const { sweeper, sweptAt } = newSweeper()
  for (const isOpener of [false, true, false]) sweeper.start(isOpener)
  await elapse(600)
  expect(sweptAt).toEqual([250, 510])
})

test('a spawn during a sweep schedules no second one', async () => {
  const { sweeper } = newSweeper()
  sweeper.start(false)
  await elapse(2_005)
  const timers = vi.getTimerCount()
  sweeper.start(true)
  expect(vi.getTimerCount()).toBe(timers)
})

test('a backlog is swept as fast as its keys answer', async () => {
  const { sweeper, sweptAt } = newSweeper(20, 50)
  sweeper.start(true)
  await elapse(400)
  expect(sweptAt).toHaveLength(3)
})

test('sweeps stop while too many keys have not answered', async () => {
  const { sweeper, sweptAt } = newSweeper(256, 10_000)
  sweeper.start(true)
  await elapse(5_000)
  expect(sweptAt).toHaveLength(4)
})

test('a node that leaves takes no keys', async () => {
  const { core, sweeper, sweptAt } = newSweeper()
  sweeper.start(true)
  core.phase.depart('drain')
  await elapse(1_000)
  expect(sweptAt).toEqual([])
})

test('closing during a sweep wakes no key, and leaves no timer', async () => {
  const { core, sweeper, wake } = newSweeper(1)
  sweeper.start(true)
  await elapse(255)
  core.phase.advance('stopAll')
  await elapse(10)
  expect([wake.mock.calls, vi.getTimerCount()]).toEqual([[], 0])
})
