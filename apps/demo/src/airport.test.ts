import { ThreadLost } from '@troupe/actors'
import { probe, stub } from '@troupe/actors/testing'
import type { Grant, LockServer } from '@troupe/lock'
import { expect, test } from 'vitest'
import { airport, retryOnThreadLoss, type Destination, checkpointedAirport } from './airport.ts'
import type { Figures } from './figures.ts'

const permit = (token: bigint): Grant => ({ token, oldest: token })
/** Runways that are always free. */
const free = stub<LockServer>({ acquire: () => permit(1n), release: () => true })
const nowhere: Figures = { departed: 0, landed: 0, delayTotal: 0, longestDelay: 0, busiestHour: null }

test('an airport that nothing has happened at', async () => {
  expect(await probe(airport, free).ask.figures()).toEqual(nowhere)
})

test('a flight that departs is counted, and lands when a runway is free; those who wait meanwhile land with the next permit', async () => {
  const given: { id: string; reply: (grant: Grant) => void }[] = []
  const released: bigint[] = []
  const locks = stub<LockServer>({
    acquire: (_name, _wait, _lease, more) => new Promise(reply => given.push({ id: more!.id!, reply })) as never,
    release: (_name, token) => released.push(token) > 0,
  })
  const rows: unknown[] = []
  const landing = Promise.withResolvers<void>()
  const there = stub<Destination>({
    land(permit, delays) {
      rows.push([permit.token, delays])
      return landing.promise
    },
  })
  const here = probe(airport, locks)
  here.tell.open(7, there)
  here.tell.depart(7, 9, -4)
  here.tell.depart(7, 9, 5)
  expect(given).toHaveLength(1)
  const cleared = here.ask.cleared()
  given[0]!.reply(permit(1n))
  await expect.poll(() => rows).toEqual([[1n, [-4, 5]]])
  here.tell.depart(7, 10, 6)
  landing.resolve()
  await expect.poll(() => given).toHaveLength(2)
  expect(given[1]!.id).not.toBe(given[0]!.id)
  given[1]!.reply(permit(2n))
  await cleared
  expect(rows).toEqual([
    [1n, [-4, 5]],
    [2n, [6]],
  ])
  expect(released).toEqual([1n, 2n])
  expect(await here.ask.figures()).toEqual({ ...nowhere, departed: 3, busiestHour: 9 })
})

test('a flight that lands counts with its delay, and one whose permit is older than those in force is refused', async () => {
  const here = probe(airport, free)
  here.tell.land(permit(5n), [-9, -4, -30])
  expect(await here.ask.figures()).toEqual({ ...nowhere, landed: 3, delayTotal: -43, longestDelay: -4 })
  here.tell.land(permit(5n), [0])
  await expect(here.ask.land(permit(4n), [100])).rejects.toMatchObject({ code: 'stale-token' })
  expect(await here.ask.landed()).toBe(4)
  expect((await here.ask.figures()).longestDelay).toBe(0)
})

test('a kept airport does not let depart what it knows no route for: the message that opened it may be lost', async () => {
  const here = probe(checkpointedAirport, free)
  here.tell.depart(7, 9, -4)
  expect(await here.ask.figures()).toEqual(nowhere)
  here.tell.open(7, stub<Destination>({}))
  here.tell.depart(7, 9, -4)
  expect(await here.ask.figures()).toEqual({ ...nowhere, departed: 1, busiestHour: 9 })
})

test('word of an approach that was given up when the thread was lost changes nothing', async () => {
  const asked: string[] = []
  const locks = stub<LockServer>({
    acquire(_name, _wait, _lease, more) {
      asked.push(more!.id!)
      return new Promise<never>(() => {})
    },
  })
  const here = probe(checkpointedAirport, locks)
  here.tell.open(7, stub<Destination>({}))
  here.tell.depart(7, 9, -4)
  const [now] = asked
  here.tell.permitted('an earlier one', permit(1n))
  here.tell.down('an earlier one', permit(1n))
  here.tell.depart(7, 9, 5)
  expect(asked).toEqual([now])
  here.tell.permitted(now!, permit(2n))
  expect(here.sent.filter(({ method }) => method === 'land')).toMatchObject([{ args: [permit(2n), [-4, 5]] }])
})

test('who asks again does so only where the answer was lost with a thread', async () => {
  const gone = new ThreadLost('thread 1 has ended')
  const answers = [gone, gone, 5, new Error('fog')]
  const ask = async () => {
    const answer = answers.shift()
    if (answer instanceof Error) throw answer
    return answer
  }
  expect(await retryOnThreadLoss(ask)).toBe(5)
  await expect(retryOnThreadLoss(ask)).rejects.toThrow('fog')
})

test('the busiest hour is the one with most departures, the earlier on a tie', async () => {
  const here = probe(airport, free)
  here.tell.open(7, stub<Destination>({}))
  for (const hour of [23, 7, 0, 23, 7]) here.tell.depart(7, hour, 0)
  expect((await here.ask.figures()).busiestHour).toBe(7)
  here.tell.depart(7, 23, 0)
  expect((await here.ask.figures()).busiestHour).toBe(23)
})
