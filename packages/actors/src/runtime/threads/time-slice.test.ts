import { expect, test } from 'vitest'
import { TimeSlice } from './time-slice.ts'

test.each([
  { ms: 0.05, hasFrames: true, isOver: false },
  { ms: 0.15, hasFrames: true, isOver: true },
  { ms: 1.9, hasFrames: false, isOver: false },
  { ms: 2, hasFrames: false, isOver: true },
])('after $ms ms, with frames: $hasFrames, a slice is over: $isOver', async ({ ms, hasFrames, isOver }) => {
  let now = 100
  const clock = { now: () => now }
  const lanes = { hasWork: () => hasFrames }
  const slice = new TimeSlice({ clock, ticks: new Int32Array(1), noteProgress() {}, lanes })
  await slice.yieldToEventLoop()
  now += ms
  expect(slice.isOver()).toBe(isOver)
})
