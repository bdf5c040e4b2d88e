import { expect, test } from 'vitest'
import { type Batch, Batcher } from '../batch.ts'
import type { Survey } from '../durable/traffic.ts'
import { countDeparture, countLandings, figuresOf, noCounts } from '../figures.ts'
import { type Check, Checker } from './checker.ts'

const CODES = ['ORD', 'ATL', 'SFO']

/** Checks two flights from ORD to ATL, between airports that land each delay as `land` says. SFO has no flight yet. */
async function checked(land: (delay: number) => number[]): Promise<Check> {
  const counts = CODES.map(noCounts)
  const traffic = {
    fed: 0,
    codeOf: (number: number) => CODES[number]!,
    depart({ origins, destinations, hours, delays }: Batch) {
      for (const [at, origin] of origins.entries()) {
        countDeparture(counts[origin]!, hours[at]!)
        countLandings(counts[destinations[at]!]!, land(delays[at]!))
        traffic.fed++
      }
    },
    async survey(): Promise<Survey> {
      const place = { node: 'node-1', thread: 1, lastLanding: null }
      const airports = new Map(CODES.map((code, at) => [code, { ...figuresOf(counts[at]!), ...place }]))
      return { airports, ms: 0, inAir: Math.max(0, traffic.fed - counts[1]!.landed) }
    },
  }
  const checker = new Checker(traffic, { intervalMs: 1, minHoldMs: 300, maxHoldMs: 300 })
  const batcher = new Batcher()
  for (const delay of [5, 9]) batcher.add({ origin: 'ORD', destination: 'ATL', hour: 7, delay })
  await checker.depart({ ...batcher.take(), read: 1 })
  const next = checker.next()
  const { value } = await checker.checks().next()
  expect(await next).toBe(value)
  return value
}

test('airports that count each flight once match the reduce', async () => {
  expect(await checked(delay => [delay])).toEqual({ flights: 2, figures: 10, differing: 0, lost: 0 })
})

test('a flight that is lost, doubled or changed is found', async () => {
  expect(await checked(delay => (delay === 5 ? [] : [delay]))).toMatchObject({ differing: 2, lost: 1 })
  expect(await checked(delay => (delay === 5 ? [5, 5] : [delay]))).toMatchObject({ differing: 2, lost: 0 })
  expect(await checked(delay => [delay === 5 ? 4 : delay])).toMatchObject({ differing: 1, lost: 0 })
})

test('a survey that fails during a check ends the checks, and holds back no flight', async () => {
  const survey = (): Promise<Survey> => Promise.reject(new Error('the system has closed'))
  const checker = new Checker({ fed: 0, codeOf: () => 'ORD', depart: () => {}, survey })
  await expect(checker.checks().next()).rejects.toThrow('the system has closed')
  await expect(checker.depart({ ...new Batcher().take(), read: 1 })).resolves.toBeUndefined()
})
