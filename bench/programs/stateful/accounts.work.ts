// The work under a lock: read, yield, write. Two holders at once would lose a deposit.
import { openSync, readSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate as yieldToOthers } from 'node:timers/promises'
import { inFlight, offer, p99, scatter, settings } from './member.ts'

export function workUnder(locked: (name: string, work: () => Promise<void>) => Promise<void>): void {
  const file = openSync(join(settings.folder, 'accounts'), 'r+')
  async function deposit(account: number): Promise<void> {
    const balance = Buffer.allocUnsafe(4)
    readSync(file, balance, 0, 4, 4 * account)
    await yieldToOthers()
    balance.writeUInt32LE(balance.readUInt32LE() + 1)
    writeSync(file, balance, 0, 4, 4 * account)
  }
  offer({
    async work(accounts: number, jobs: number) {
      const times = await inFlight(jobs, 16, n => {
        const account = scatter(3 * n + settings.index) % accounts
        return locked(`account ${account}`, () => deposit(account))
      })
      return p99(times)
    },
  })
}
