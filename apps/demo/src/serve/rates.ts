// Applies the rates that the page's slider sets, and measures how many flights then land.
//
// Invariant: a rate applies at once, even during a change of the cluster. A later rate cancels the measurement.
import { setTimeout as sleep } from 'node:timers/promises'
import type { DurableTraffic } from '../durable/traffic.ts'
import { grouped } from '../output/screen.ts'
import type { Checker } from './checker.ts'
import { describeLosses, duration, type Logbook } from './logbook.ts'
import type { Pace } from './pace.ts'

interface Deps {
  readonly traffic: DurableTraffic
  readonly checker: Checker
  readonly logbook: Logbook
}

/** For how long a new rate is measured. */
const WINDOW_MS = 3_000

export async function followRates(rates: AsyncIterable<number>, pace: Pace, deps: Deps): Promise<void> {
  let measuring = new AbortController()
  for await (const perSecond of rates) {
    pace.perSecond = perSecond
    measuring.abort()
    measuring = new AbortController()
    measure(perSecond, deps, measuring.signal).catch(() => {}) // it was cancelled, or the checker reports the failure
  }
}

async function measure(perSecond: number, { traffic, checker, logbook }: Deps, signal: AbortSignal): Promise<void> {
  const rate = `${grouped(perSecond)} flights a second`
  const complete = logbook.start(`Measuring ${rate}`)
  signal.onabort = () => complete(null)
  // no flight is in the air at a check, so the flights that are fed between two checks also land between them
  const [first, from] = [await checker.next(), performance.now()]
  await sleep(WINDOW_MS, undefined, { signal })
  const { ms } = await traffic.survey()
  const [last, to] = [await checker.next(), performance.now()]
  const landed = last.flights - last.lost - (first.flights - first.lost)
  const achieved = grouped(Math.round((landed * 1_000) / (to - from)))
  const cost = `${achieved} landed each second, every airport answered within ${duration(ms)}, and ${describeLosses(last)}.`
  signal.onabort = null
  complete({ what: `Set the rate to ${rate}`, cost, hasFailed: last.differing > 0 })
}
