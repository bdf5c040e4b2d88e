// Large values between real threads, whose buffers are passed on and freed, and `moved` in messages.
import { InvalidCall, moved, NotSendable, pool, select, thread } from '@troupe/actors'
import fc from 'fast-check'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { createTestSystem } from '../../../test/harness/system.ts'
import { keeper, receiveAll, same } from './fixtures/large-values.ts'

vi.setConfig({ testTimeout: 120_000 })
const system = await createTestSystem({ threads: 2 })
afterAll(() => system.close())
const on = (number: number) => ({ on: thread(number) })

/** The pattern's length is a prime, so a shift by any fragment or word shows. */
const patterned = (size: number, seed: number): Buffer =>
  Buffer.alloc(
    size,
    Uint8Array.from({ length: 251 }, (_, at) => at * (2 * seed + 1) + seed),
  )
function check(bytes: unknown, size: number, seed: number): void {
  if (!patterned(size, seed).equals(bytes as Buffer)) throw new Error(`value ${seed} of ${size} bytes has changed`)
}

test('the checker notices the bytes of another message, and a freed buffer', () => {
  const bytes = patterned(70_000, 1)
  check(bytes, 70_000, 1)
  patterned(70_000, 2).copy(bytes, 65_536, 65_536, 65_540)
  expect(() => check(bytes, 70_000, 1)).toThrow('has changed')
  expect(() => check(Buffer.alloc(0), 70_000, 1)).toThrow('has changed')
})

test('values around each size limit arrive unchanged, in any mix of calls and moves', async () => {
  const step = fc.record({
    way: fc.constantFrom('ask', 'text', 'getter', 'state', 'pool', 'init', 'send', 'send', 'move', 'wait'),
    limit: fc.constantFrom(256, 2 ** 12, 2 ** 15, 2 ** 16, 2 ** 18, 2 ** 20, 2 ** 20, 2 ** 21),
    offset: fc.integer({ min: -80, max: 16 }),
    place: fc.nat(2),
  })
  const members = await system.spawn(pool(keeper))
  const property = fc.asyncProperty(fc.array(step, { minLength: 20, maxLength: 40 }), async steps => {
    const ref = await system.spawn(keeper, undefined, on(1))
    const { sender, receiver } = system.channel<unknown>({ capacity: steps[0]!.place })
    const received = system.go(receiveAll(receiver), on(2)).done
    const sends: Promise<unknown>[] = []
    const moves: Promise<unknown>[] = []
    const results: [Promise<unknown>, size: number, seed: number][] = []
    for (const [seed, { way, limit, offset, place }] of steps.entries()) {
      const bytes = patterned(limit + offset, seed)
      const expectBack = (result: Promise<unknown>): unknown => results.push([result, bytes.length, seed])
      if (way === 'ask') expectBack(ref.ask.echo(bytes))
      else if (way === 'pool') expectBack(members.ask.echo(bytes))
      else if (way === 'text')
        expectBack(ref.ask.echo(bytes.toString('base64')).then(text => Buffer.from(text as string, 'base64')))
      else if (way === 'init') expectBack(system.go(same(bytes), on(place)).done)
      else if (way === 'move') moves.push(ref.move(thread(place)))
      else if (way === 'wait') await results.at(-1)?.[0]
      else if (way === 'state') {
        ref.tell.keep(bytes)
        expectBack(ref.ask.kept())
      } else if (way === 'send') {
        const index = sends.push(sender.send(bytes)) - 1
        results.unshift([received.then(values => values[index]), bytes.length, seed])
        expectBack(members.ask.echo(bytes))
      } else {
        const sending = {
          get bytes() {
            expectBack(members.ask.echo(bytes))
            return bytes
          },
        }
        expectBack(ref.ask.echo(sending).then(reply => (reply as typeof sending).bytes))
      }
      bytes.fill(0) // the sender may reuse its bytes at once
    }
    await Promise.all([...sends, ...moves])
    sender.close()
    for (const [result, size, seed] of results) check(await result, size, seed)
    await ref.stop()
  })
  await fc.assert(property, { numRuns: Number(process.env['SEEDS'] ?? 6), endOnFailure: true })
})

describe.each([0, 1])('moved, to thread %i', number => {
  test.each([100, 2 ** 21])('hands over %i bytes in inits, tells, asks, replies and sends', async size => {
    const given: Buffer[] = []
    const give = (seed: number) => moved((given[seed] = patterned(size, seed)))
    const ref = await system.spawn(keeper, give(0), on(number))
    check((await ref.ask.handBack()).bytes, size, 0)
    ref.tell.keep(give(1))
    check(await ref.ask.kept(), size, 1)
    check(((await ref.ask.echo([{ in: give(2) }])) as [{ in: Buffer }])[0].in, size, 2)
    check(await system.go(same(give(3)), on(number)).done, size, 3)
    check(await (await system.spawn(pool(keeper), give(4), on(number))).ask.kept(), size, 4)
    const { sender, receiver } = system.channel<unknown>()
    const received = system.go(receiveAll(receiver), on(number)).done
    await sender.send([give(5)])
    sender.close()
    check((await received).flat()[0], size, 5)
    expect(given.map(bytes => bytes.length)).toEqual([0, 0, 0, 0, 0, 0])
  })

  test('works once, and copies a part of a buffer', async () => {
    const ref = await system.spawn(keeper, undefined, on(number))
    const bytes = Uint8Array.of(1, 2)
    expect(await ref.ask.echo(moved(bytes.subarray(1)))).toEqual(Uint8Array.of(2))
    const once = moved(bytes)
    expect(await ref.ask.echo(once)).toEqual(Uint8Array.of(1, 2))
    await expect(ref.ask.echo(once)).rejects.toThrow(InvalidCall)
  })
})

test('moved is refused in a checkpoint, and inside a value that may not be sent', async () => {
  system.on('fault', () => {})
  const bytes = Uint8Array.of(1)
  const ref = await system.spawn(keeper, bytes, on(1))
  await expect(ref.ask.keepWrapped()).rejects.toThrow('state.bytes is moved(…)')
  const { sender } = system.channel<unknown>()
  await expect(select({ sent: sender.sending([moved(bytes)]) })).rejects.toThrow(NotSendable)
  expect(bytes.length).toBe(1)
})

test('the large byte arrays of an init keep their types and identities, and are copies', async () => {
  const [table, given, last] = [new Float64Array(20_000).fill(0.5), patterned(70_000, 3), { isLast: true }]
  const init = { table, inMap: new Map([[1, table]]), given: moved(given as Buffer<ArrayBuffer>), twice: [last, last] }
  const { done } = system.go(same(init), on(1))
  table.fill(1)
  const back = (await done) as typeof init
  expect([back.table.constructor, back.table.at(-1), given.length]).toEqual([Float64Array, 0.5, 0])
  expect([back.inMap.get(1) === back.table, back.twice[0] === back.twice[1]]).toEqual([true, true])
  check(back.given, 70_000, 3)
})
