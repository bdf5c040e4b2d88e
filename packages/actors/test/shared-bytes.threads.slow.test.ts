// `shared(bytes)` on real threads: who gets the same memory, and how long that memory lives.
import { ActorStopped, InvalidCall, pool, shared, type System, thread, ThreadLost } from '@troupe/actors'
import { expect, test, vi } from 'vitest'
import { createTestSystem } from '../../../test/harness/system.ts'
import { keeper, receiveAll, same, sameByRun } from './fixtures/large-values.ts'

vi.setConfig({ testTimeout: 120_000 })
const MIB = 2 ** 20
const on = (number: number) => ({ on: thread(number) })

/** Only a write can tell the same memory from a copy. */
function isSameMemory(ours: Uint8Array, theirs: unknown): boolean {
  ours[0]!++
  return (theirs as Uint8Array)[0] === ours[0]
}

/** Shares a buffer with all threads, and waits until it is freed. By then, each other buffer without a pin is freed too. */
async function untilUnusedIsFreed(system: System, use?: (bytes: Uint8Array) => Promise<unknown>): Promise<void> {
  const refs = await Promise.all([0, 1, 2].map(number => system.spawn(keeper, undefined, on(number))))
  const share = async (): Promise<number> => {
    const bytes = shared(new Uint8Array(new SharedArrayBuffer(200 * MIB)).fill(1))
    await Promise.all(refs.map(ref => ref.ask.echo(bytes)))
    await use?.(bytes)
    return process.memoryUsage.rss()
  }
  const peak = await share()
  await expect
    .poll(() => peak - process.memoryUsage.rss(), { timeout: 40_000, interval: 200 })
    .toBeGreaterThan(150 * MIB)
}

test('messages, inits, pools, goroutines, channels and runs get the same memory', async () => {
  await using system = await createTestSystem({ threads: 2 })
  const table = shared(new Uint8Array(200 * MIB)) // more than a mailbox takes
  for (const number of [0, 1]) {
    const ref = await system.spawn(keeper, table, on(number))
    const replies = await Promise.all([ref.ask.kept(), ref.ask.echo(table), ref.ask.echo(table)])
    for (const reply of replies) expect(isSameMemory(table, reply)).toBe(true)
    await ref.move(thread(2))
    expect(isSameMemory(table, await ref.ask.kept())).toBe(true)
    expect(isSameMemory(table, (await ref.ask.handBack()).bytes)).toBe(true)
    expect(isSameMemory(table, (await system.go(same(table), on(number)).done) as Uint8Array)).toBe(true)

    const { sender, receiver } = system.channel<unknown>({ capacity: 4 })
    const received = system.go(receiveAll(receiver), on(number)).done
    for (let sent = 0; sent < 300; sent++) await sender.send(table)
    sender.close()
    expect((await received).filter(value => isSameMemory(table, value)).length).toBe(300)
  }
  const members = await system.spawn(pool(keeper, { strategy: 'roundRobin' }), table)
  for (const _ of [1, 2]) expect(isSameMemory(table, await members.ask.kept())).toBe(true)
  expect(isSameMemory(table, await members.ask.echo(await system.run(sameByRun, table)))).toBe(true)
})

test('views keep their type, range and identity, and other shared memory is copied', async () => {
  await using system = await createTestSystem()
  const part = shared(Float64Array.of(1, 2, 3)).subarray(1)
  const unmarked = new Uint8Array(new SharedArrayBuffer(1))
  const value = { part, again: part, map: new Map([[1, shared(Buffer.from('abc'))]]), unmarked }
  for (const options of [on(0), {}]) {
    const ref = await system.spawn(keeper, shared(Uint8Array.of(5)), options)
    const reply = (await ref.ask.echo(value)) as typeof value
    expect(reply).toStrictEqual(value)
    expect(reply.again).toBe(reply.part)
    expect(reply.part.byteOffset).toBe(8)
    expect(isSameMemory(unmarked, reply.unmarked)).toBe(false)
    expect(await ref.ask.first()).toBe(5)
  }
  expect(() => shared(new ArrayBuffer(1) as never)).toThrow(InvalidCall)
})

test('a host thread shares with another, and its bytes survive its loss', async () => {
  await using system = await createTestSystem({ threads: 2 })
  for (const event of ['threadLost', 'deadLetter'] as const) system.on(event, () => {})
  const [one, two] = [await system.spawn(keeper, undefined, on(1)), await system.spawn(keeper, undefined, on(2))]
  for (let first = 0; first < 50; first++) {
    await one.ask.createFor(two, first)
    expect(await two.ask.first()).toBe(first)
  }
  await one.ask.create(7)
  await untilUnusedIsFreed(system)
  await expect(one.ask.crash()).rejects.toThrow(ThreadLost)
  await untilUnusedIsFreed(system)
  expect([await one.ask.first(), await two.ask.first()]).toEqual([7, 49])
  expect((await one.ask.kept())!.buffer).toBeInstanceOf(SharedArrayBuffer)
})

test('bytes live on while only a mailbox or a channel refers to them', async () => {
  await using system = await createTestSystem({ threads: 2, turnLimit: 100_000 })
  const ref = await system.spawn(keeper, undefined, on(1))
  const gate = system.channel<void>()
  ref.tell.wait(gate.receiver)
  ref.tell.keep(shared(Uint8Array.of(3)))
  const { sender, receiver } = system.channel<Uint8Array>({ capacity: 1 })
  await (await system.spawn(keeper, undefined, on(2))).ask.createIn(sender, 4)
  await untilUnusedIsFreed(system)
  gate.close()
  expect(await ref.ask.first()).toBe(3)
  expect((await receiver.receive()).value![0]).toBe(4)
})

test('the threads of run keep no memory', async () => {
  await using system = await createTestSystem({ threads: 2, offload: { maxThreads: 2, minThreads: 2 } })
  await untilUnusedIsFreed(system, async bytes => {
    const results = await Promise.all(Array.from({ length: 8 }, () => system.run(sameByRun, bytes)))
    expect(results.every(result => isSameMemory(bytes, result))).toBe(true)
  })
})

test('stopped actors, old checkpoints and dead letters keep no memory', async () => {
  await using system = await createTestSystem({ threads: 2 })
  system.on('deadLetter', () => {})
  await untilUnusedIsFreed(system, async bytes => {
    const stopped = await system.spawn(keeper, bytes, on(1))
    await stopped.move(thread(2))
    await stopped.stop()
    await expect(stopped.ask.keep(bytes)).rejects.toThrow(ActorStopped)
    const running = await system.spawn(keeper, undefined, on(1))
    await running.ask.keep(bytes)
    await running.ask.keep()
    await (await system.spawn(pool(keeper), bytes)).stop()
  })
})
