import { expect, test, vi } from 'vitest'
import { type NamedRow, PAGE_ROWS, type ReadRows, RowWindow } from './row-window.ts'

const rowAt = (at: number): NamedRow<number> => [String(at).padStart(4, '0'), at]

test('a backlog keeps two pages in memory, and the rest is read once, with the changes of the meantime', () => {
  const read = vi.fn<ReadRows<number>>()
  const window = new RowWindow(read, undefined)
  const end = 2 * PAGE_ROWS
  for (let at = 0; at < end + 2; at++) window.set(...rowAt(at))
  window.fill()
  expect([window.rows.length, read.mock.calls]).toEqual([end, []])
  for (let at = 0; at < end; at++) window.set(rowAt(at)[0], null)
  window.fill()
  window.fill()
  expect(read).toHaveBeenCalledExactlyOnceWith(rowAt(end - 1)[0], PAGE_ROWS, expect.any(Function))
  window.set(rowAt(end)[0], null)
  window.set(...rowAt(end + 2))
  read.mock.lastCall![2]([rowAt(end), rowAt(end + 1)])
  expect(window.rows).toEqual([rowAt(end + 1), rowAt(end + 2)])
})
