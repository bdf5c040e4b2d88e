// The record of a roll: one file to which all its processes and threads append.
//
// Invariant: each entry is one write, so the file orders the entries as they happened on this machine.
import { appendFileSync } from 'node:fs'

export type Entry =
  /** A workload has accepted an item, or has delivered it. Each accepted item must be delivered once. */
  | readonly [kind: 'accepted' | 'delivered', workload: string, item: string]
  /** The next number of a workload that must count 1, 2, 3 and so on. */
  | readonly [kind: 'counted', workload: string, number: string]
  | readonly [kind: 'locked' | 'unlocked', workload: string, token: string]
  /** A sign of life of a workload that has nothing else to check. */
  | readonly [kind: 'progress', workload: string, detail: '']
  /** A failure fails the roll. A warning is only listed. */
  | readonly [kind: 'failure' | 'warning', source: string, text: string]

export function record(...entry: Entry): void {
  appendFileSync(process.env['ROLL_HISTORY']!, `${JSON.stringify([...entry, Date.now()])}\n`)
}
