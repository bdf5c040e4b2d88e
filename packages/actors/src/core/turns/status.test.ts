import { expect, test } from 'vitest'
import { Cell } from './cell.ts'
import { setStatus, type Status, statusChange } from './status.ts'

const cellThatIs = (status: Status): Cell => new Cell({} as never, { id: 'cart#1' } as never, status, 0, undefined)

test('a stopped actor cannot start again', () => {
  const cell = cellThatIs('stopped')
  expect(() => setStatus(cell, 'starting')).toThrow('cart#1 cannot go from stopped to starting')
  expect(cell.status).toBe('stopped')
})

test('each change wakes all who wait for it, and nobody who comes later', async () => {
  const cell = cellThatIs('running')
  const early = [statusChange(cell), statusChange(cell)]
  setStatus(cell, 'leaving')
  const late = statusChange(cell).then(() => cell.status)
  await Promise.all(early)
  setStatus(cell, 'moved')
  expect(await late).toBe('moved')
})
