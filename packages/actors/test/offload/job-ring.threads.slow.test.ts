// The promises of `run` on real threads, while many small calls pass through the job ring. CALLS=100000 stresses longer.
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { createSystem, thread } from '@troupe/actors'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import * as runs from '../fixtures/small-runs.ts'

const { act } = runs
const CALLS = Number(process.env['CALLS'] ?? 2_000)
const range = (length: number): number[] => Array.from({ length }, (_, n) => n)

async function opened(maxThreads: number, threads = 0) {
  const system = await createSystem({ threads, offload: { maxThreads } })
  const folder = mkdtempSync(join(tmpdir(), 'troupe-ring-'))
  const file = join(folder, 'calls')
  const strays: string[] = []
  system.on('unhandledRejection', ({ error }) => strays.push(String(error)))
  onTestFinished(() => system.close().then(() => rmSync(folder, { recursive: true })))
  await Promise.all(range(20).map(id => system.run(act, file, id, 'slow')))
  writeFileSync(file, '')
  const called = (): number[] => readFileSync(file, 'utf8').split('\n').slice(0, -1).map(Number)
  return { system, file, called, strays }
}

test('small and large calls start in order', async () => {
  const { system, file, called } = await opened(1)
  const deedOf = (id: number): runs.Deed => (id % 11 === 0 ? 'large' : id % 50 === 1 ? 'slow' : 'nothing')
  const results = range(1_000).map(id => system.run(act, file, id, deedOf(id), id % 37 ? '' : 'x'.repeat(9_000)))
  expect((await Promise.all(results)).map(Number)).toEqual(range(1_000))
  expect(called()).toEqual(range(1_000))
})

describe.each([0, 1])('from thread %i', n => {
  test('values arrive unchanged, on either side of the sizes of a slot and a block', async () => {
    const { system } = await opened(1, n)
    const sizes = [0, 1, 40, 41, 67, 68, 16_383, 16_384, 65_651, 65_652, 140_000]
    const texts = ['ü', '\ud800', `${'a'.repeat(70)}\ud800`, `\ufeff${'a'.repeat(300)}`, '€'.repeat(2_000)]
    const values = [
      ...[
        0,
        -0,
        NaN,
        2 ** 53,
        1n,
        -(2n ** 70n),
        2n ** 100_000n,
        null,
        undefined,
        { a: [1] },
        [],
        new Date(5),
        ...texts,
      ],
      ...sizes.flatMap(size => ['a'.repeat(size), Buffer.alloc(size, 7), new Int8Array(size).fill(-1)]),
    ]
    expect(await system.go(runs.echoing(values), { on: thread(n) }).done).toStrictEqual(values)
  })

  test('a batch of images that is larger than a mailbox waits for the threads', async () => {
    const { system } = await opened(2, n)
    expect(await system.go(runs.batching(200), { on: thread(n) }).done).toBe(200_000_000)
  })
})

test('when memory is short, only the images beyond the first 16 MiB are refused', async () => {
  const { system } = await opened(1)
  const limit = vi.spyOn(process, 'constrainedMemory').mockReturnValue(process.memoryUsage.rss() / 2)
  const outcomes = Promise.allSettled(range(20).map(() => system.run(runs.sizeOf, new Uint8Array(2 ** 20))))
  limit.mockRestore()
  const refused = { reason: { code: 'mailbox-full', ran: 'no', message: expect.stringContaining('memory is short') } }
  expect(await outcomes).toMatchObject(range(20).map(n => (n <= 16 ? { value: 2 ** 20 } : refused)))
})

describe.each([1, 3])('%i threads', threads => {
  test('a call that ends its thread, or leaves an error behind, fails no other', async () => {
    const { system, file, called, strays } = await opened(threads)
    const deeds: Record<number, runs.Deed> = { 20: 'exit', 21: 'exit', 60: 'throw', 90: 'reject', 250: 'immediate' }
    const outcomes = await Promise.allSettled(range(400).map(id => system.run(act, file, id, deeds[id] ?? 'nothing')))
    expect(range(400).filter(id => outcomes[id]!.status === 'rejected')).toEqual([20, 21, 60, 250])
    expect(outcomes[20]).toMatchObject({ reason: { code: 'thread-lost', ran: 'unknown' } })
    expect(threads === 1 ? called() : called().sort((a, b) => a - b)).toEqual(range(400))
    expect(strays).toEqual([expect.stringContaining('was rejected: left behind')])
  })

  test("cancellations and crashes fail no other call, and `ran: 'no'` is true", { timeout: 60 * CALLS }, async () => {
    const { system, file, called } = await opened(threads, 1)
    const tasks = [0, 1].map(n => system.go(runs.stressing(file, n * CALLS, (n + 1) * CALLS), { on: thread(n) }))
    const reports = await Promise.all(tasks.map(task => task.done))
    const calls = new Set(called())
    expect(calls.size).toBe(called().length)
    expect(reports[0]!.notRun.length).toBeGreaterThan(0)
    for (const { harmed, notRun, succeeded } of reports) {
      expect(harmed).toEqual([])
      expect(notRun.filter(id => calls.has(id))).toEqual([])
      expect(succeeded.filter(id => !calls.has(id))).toEqual([])
    }
  })
})

test('a long call holds up no other while a thread is free', async () => {
  const { system, file } = await opened(2)
  const abort = new AbortController()
  const long = system.run(act.with({ signal: abort.signal }), file, 0, 'loop')
  expect(new Set(await Promise.all(range(2_000).map(() => system.run(runs.where)))).size).toBe(1)
  abort.abort()
  await expect(long).rejects.toMatchObject({ code: 'aborted', ran: 'unknown' })
})

test('a call that needs a port starts while its caller blocks', async () => {
  const { system } = await opened(1)
  const word = new Int32Array(new SharedArrayBuffer(4))
  const done = system.run(runs.signal, word)
  expect(Atomics.wait(word, 0, 0, 20_000)).not.toBe('timed-out')
  await done
})

test('a thread that an earlier call has blocked is replaced after the deadline of the next', async () => {
  const { system, file } = await opened(1)
  await system.run(act, file, 0, 'block')
  await expect.poll(() => readFileSync(file, 'utf8')).toContain('blocked')
  await expect(system.run(act.with({ deadline: 50 }), file, 1, 'nothing')).rejects.toMatchObject({ code: 'expired' })
  expect(await system.run(act, file, 2, 'nothing')).toBe(2)
})

test('a call runs after the immediates of the one before, and has none of its async context', async () => {
  const { system } = await opened(1)
  expect(new Set(await Promise.all(range(500).map(n => system.run(runs.defer, n % 3 === 0))))).toEqual(new Set([true]))
  expect(new Set(await Promise.all(range(500).map(n => system.run(runs.enter, n))))).toEqual(new Set([undefined]))
})

test('timers and sockets are served while calls never cease', async () => {
  const { system } = await opened(1)
  await system.run(runs.startTicking)
  let [ticks, echoes] = [0, 0]
  const server = createServer(socket => socket.pipe(socket)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  client.on('data', data => ++echoes < 100 && client.write(data)).write('ping')
  const caller = async (): Promise<void> => {
    while (ticks < 100 || echoes < 100) ticks = await system.run(runs.countTicks)
  }
  await Promise.all(range(1_000).map(caller))
  expect(echoes).toBe(100)
  client.end()
  await once(server.close(), 'close')
})

test('threads without a job use no processor time, also while many calls wait', async () => {
  const { system, file } = await opened(2)
  const usedMs = async (): Promise<number> => {
    const before = process.cpuUsage()
    await setTimeout(500)
    const { user, system: kernel } = process.cpuUsage(before)
    return (user + kernel) / 1_000
  }
  await expect.poll(usedMs).toBeLessThan(10)
  const abort = new AbortController()
  const waits = act.with({ signal: abort.signal })
  const waiting = Promise.allSettled(range(100).map(id => system.run(waits, file, id, 'wait')))
  await expect.poll(usedMs).toBeLessThan(10)
  abort.abort()
  await waiting
})
