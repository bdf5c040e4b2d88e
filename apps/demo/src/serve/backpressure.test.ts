import { expect, test } from 'vitest'
import type { Survey } from '../durable/traffic.ts'
import { Backpressure, IN_AIR } from './backpressure.ts'

/** Returns a cluster that is asked for more flights than it takes. It lands all that are in the air within `ms`. */
function overloaded(): (ms: number) => Promise<number[]> {
  let [time, landingMs, admitted] = [0, 0, 0]
  const traffic = {
    landed: 0,
    async survey(): Promise<Survey> {
      time += landingMs
      traffic.landed = admitted
      return { airports: new Map(), ms: landingMs, inAir: 0 }
    },
  }
  const backpressure = new Backpressure(traffic, () => time)
  return async ms => {
    landingMs = ms
    const inAir: number[] = []
    while (inAir.length < 8) {
      admitted += await backpressure.admit(1_000_000)
      inAir.push(admitted - traffic.landed)
    }
    return inAir
  }
}

test('the flights in the air follow the speed of the cluster, within bounds', async () => {
  const inAirAt = overloaded()
  expect(await inAirAt(100)).toEqual([256, 512, 1_024, 2_048, 4_096, 4_096, 4_096, 4_096])
  expect(await inAirAt(5_000)).toEqual([2_048, 1_024, 512, 256, 128, 64, 64, 64])
  expect(await inAirAt(1_500)).toEqual([64, 64, 64, 64, 64, 64, 64, 64])
})

test('no flight is admitted until half of those in the air have landed', async () => {
  const landings = [1, IN_AIR.initial / 2]
  const traffic = {
    landed: 0,
    async survey(): Promise<Survey> {
      traffic.landed = landings.shift()!
      return { airports: new Map(), ms: 0, inAir: IN_AIR.initial - traffic.landed }
    },
  }
  const backpressure = new Backpressure(traffic)
  expect([await backpressure.admit(6), await backpressure.admit(1_000)]).toEqual([6, IN_AIR.initial - 6])
  expect(landings).toHaveLength(2)
  expect(await backpressure.admit(5)).toBe(5)
  expect(landings).toEqual([])
})
