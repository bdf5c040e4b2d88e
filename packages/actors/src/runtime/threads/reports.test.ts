import { expect, test } from 'vitest'
import type { ThreadEvents } from './host-threads.ts'
import { ThreadHeartbeat, type BlockedReport } from '../lanes/heartbeat.ts'
import { BlockedReports } from './reports.ts'
import { ThreadTable } from '../lanes/thread-table.ts'

function watched() {
  const board = new ThreadTable(ThreadTable.reserve(4, 1), 4)
  for (const slot of [0, 1]) board.assignSlot(slot)
  const told: number[] = []
  const reports = new BlockedReports(board, {
    blocked: (_: number, { ms }: BlockedReport) => told.push(ms),
  } as unknown as ThreadEvents)
  reports.reset(1)
  return { board, told, pulse: new ThreadHeartbeat(board, 1), look: () => reports.forward([0, 1]) }
}

test('each report is told once, and that of a loss comes with the loss', async () => {
  const { board, told, pulse, look } = watched()
  pulse.publishReport(200)
  look()
  look()
  // The report waits for the line at which its thread blocks.
  await expect.poll(() => told, { timeout: 5_000 }).toEqual([200])
  pulse.publishReport(400)
  board.declareLost(1)
  look()
  expect(told).toEqual([200])
})

test('that a thread is blocked is told, though it is lost by the time that somebody looks', () => {
  const { board, told, pulse, look } = watched()
  pulse.publishReport(200)
  pulse.publishReport(400)
  board.declareLost(1)
  look()
  expect(told).toEqual([400])
})
