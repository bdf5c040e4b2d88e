// The rules of a twin, which holds the state of one device, and the readings that each process takes.
import { inFlight, offer, scatter, settings } from './member.ts'

export interface Reading {
  readonly at: number
  readonly temperature: number
  readonly battery: number
  readonly firmware: string
}
export interface Twin {
  version: number
  hottest: number
  reported: Reading | undefined
}
export interface Receipt {
  readonly version: number
  readonly interval: number
}

export const newTwin = (): Twin => ({ version: 0, hottest: 0, reported: undefined })

export function apply(twin: Twin, reading: Reading): Receipt {
  twin.reported = reading
  twin.hottest = Math.max(twin.hottest, reading.temperature)
  return { version: ++twin.version, interval: reading.battery < 20 ? 600 : 60 }
}

export function takeReadings(report: (device: string, reading: Reading) => Promise<Receipt>): void {
  /** Returns the sum of the receipts' versions. */
  async function send(count: number, deviceOf: (call: number) => number): Promise<number> {
    let versions = 0
    await inFlight(count, 64, async n => {
      const reading = { at: Date.now(), temperature: 15 + (n % 200) / 10, battery: n % 100, firmware: '2.14.1' }
      const { version } = await report(`device-${deviceOf(3 * n + settings.index)}`, reading)
      versions += version
    })
    return versions
  }
  offer({
    first: (keys: number) => send(keys / 3, call => call),
    further: (keys: number, calls: number) => send(calls / 3, call => scatter(call) % keys),
  })
}
