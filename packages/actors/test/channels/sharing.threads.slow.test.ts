// How goroutines share real threads with each other and with actors.
import { createSystem, select, type System, type SystemOptions, thread } from '@troupe/actors'
import { expect, onTestFinished, test } from 'vitest'
import { fill } from './programs/fairness.ts'
import { consume, discard, produce, spinner, where, worker } from './programs/sharing.ts'

async function open(options: SystemOptions): Promise<System> {
  const system = await createSystem(options)
  system.on('deadLetter', () => {})
  onTestFinished(() => system.close())
  return system
}
const repeat = (count: number, ms: number): number[] => Array.from({ length: count }, () => ms)
const range = (length: number): number[] => Array.from({ length }, (_, n) => n)

test.each([0, 1])(
  'the event loop runs between long jobs, however many goroutines have some: %i threads',
  async threads => {
    const system = await open({ threads })
    const team = await Promise.all(range(5).map(() => system.go(worker(repeat(12, 4))).done))
    expect(Math.max(...team.flatMap(runs => runs.slice(4)))).toBeLessThanOrEqual(2)
  },
)

test.each([0, 1])('long jobs are noticed after many quick ones: %i threads', async threads => {
  const system = await open({ threads })
  const runs = await system.go(worker([...repeat(5_000, 0), ...repeat(10, threads === 0 ? 5 : 400)])).done
  expect(runs.at(-1)).toBeLessThanOrEqual(2)
})

test('a blocked home does not hold up the other cases of a select, or a deadline', async () => {
  const system = await open({ threads: 1, blockedAfter: 0 })
  const remote = await system.go(fill(0, 0)).done
  const local = await system.go(fill(50, 50), { on: thread(0) }).done
  await system.go(worker([])).done
  const blocked = system.go(worker([2_000])).done.then(() => 'the home')
  const selects = async (): Promise<string> => {
    await new Promise(done => setTimeout(done, 100))
    await expect(remote.receive({ deadline: 5 })).rejects.toThrow('no value within 5 ms')
    for (const _ of range(50)) await select({ local: local.receiving(), remote: remote.receiving() })
    return 'the selects'
  }
  expect(await Promise.race([blocked, selects()])).toBe('the selects')
})

test('a channel flows beside busy actors, and actors run beside a channel that never rests', async () => {
  const system = await open({ threads: 2 })
  const actors = await Promise.all([1, 2].map(n => system.spawn(spinner, undefined, { on: thread(n) })))
  const endless = system.channel<number>({ capacity: 1_024 })
  system.go(produce(endless, Infinity), { on: thread(1) })
  system.go(discard(endless), { on: thread(2) })
  for (const actor of actors) actor.tell.spin()
  const values = system.channel<number>({ capacity: 256 })
  system.go(produce(values, 5_000), { on: thread(1) })
  expect(await system.go(consume(values), { on: thread(2) }).done).toEqual(range(5_000))
  for (const actor of actors) {
    const turns = await actor.ask.turns()
    await expect.poll(() => actor.ask.turns(), { timeout: 10_000 }).toBeGreaterThan(turns + 200)
  }
})

test('a channel fans out to receivers on several threads, and each gets a share', async () => {
  const system = await open({ threads: 3 })
  const [values, up] = [system.channel<number>({ capacity: 64 }), system.channel<void>()]
  const team = [1, 2, 3].map(n => system.go(consume(values, up), { on: thread(n) }).done)
  for (const _ of team) await up.receive()
  system.go(produce(values, 10_000), { on: thread(0) })
  const shares = await Promise.all(team)
  expect(shares.flat().toSorted((a, b) => a - b)).toEqual(range(10_000))
  for (const share of shares) expect(share.length).toBeGreaterThan(10)
})

test.each(['off', 'on'] as const)(
  'idle actors are no load for goroutines, but busy ones are: balance %s',
  async balance => {
    const system = await open({ threads: 3, balance })
    const spawnOn = (n: number) => system.spawn(spinner, undefined, { on: thread(n), pinned: true })
    const team = (size: number): Promise<number[]> => Promise.all(range(size).map(() => system.go(where()).done))
    await Promise.all(range(100).map(n => spawnOn(1 + (n % 2))))
    expect(new Set(await team(3)).size).toBe(3)

    const busy = await spawnOn(3)
    busy.tell.spin()
    const busyThread = await busy.ask.thread()
    // The other threads may still be awake from the last team.
    let avoided = 0
    await expect
      .poll(async () => (avoided = (await team(2)).includes(busyThread) ? 0 : avoided + 1), { timeout: 10_000 })
      .toBe(4)
  },
)
