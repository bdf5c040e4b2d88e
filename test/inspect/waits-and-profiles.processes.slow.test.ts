// `troupe waits` and `troupe profile`, as they are built, and the line in the report of a blocked thread.
import { mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type Events, thread } from '@troupe/actors'
import { dashboard, inspect } from '@troupe/actors/dashboard'
import { lockServer } from '@troupe/lock'
import { expect, test } from 'vitest'
import { caller, crunch, desk, holder, leader, selector, sender } from '../fixtures/waiting-actors.ts'
import { root, run } from '../harness/run.ts'
import { ThreadGate } from '../harness/thread-gate.ts'

const FIXTURE = join(root, 'test/fixtures/waiting-actors.ts')
const SPINNING_LINE = `${FIXTURE}:${
  readFileSync(FIXTURE, 'utf8')
    .split('\n')
    .findIndex(line => line.includes('spins')) + 1
}`

const troupe = async (url: string, ...args: string[]): Promise<string> =>
  (await run(process.execPath, [join(root, 'packages/actors/dist/troupe.js'), ...args, '--url', url], { cwd: root }))
    .stdout

test.for([0, 2])('lists each kind of wait once, with its channels and its age, on %s threads', async threads => {
  await using system = await createSystem({ threads })
  const [full, a, b] = [system.channel<number>({ capacity: 3 }), system.channel<number>(), system.channel<number>()]
  const inbox = system.channel<number>()
  const locks = await system.spawn(lockServer)
  for (let n = 0; n < 100; n++) system.go(sender(full))
  for (const start of [selector(a, b), leader(), holder(locks), holder(locks), caller(await system.spawn(desk), inbox)])
    system.go<unknown, never>(start)
  a.receive().catch(() => {})

  const inspector = await inspect(system)
  const rows = async (): Promise<string[]> =>
    (await inspector.view('waits')).waits
      .map(row => `${row.count} ${row.behavior}.${row.handler}: ${row.waitsFor}`)
      .toSorted()
  await expect
    .poll(rows)
    .toEqual([
      '1 caller.null: the reply of desk to take',
      '1 desk.take: a value from a channel',
      '1 holder.null: a lock of lock server',
      '1 holder.null: a run',
      '1 leader.null: its goroutines',
      '1 null.null: a value from a channel',
      '1 selector.null: a select',
      '1 sleeper.null: the end of a sleep',
      '100 sender.null: room in a channel',
    ])
  const { waits, channels } = await inspector.view('waits')
  const ofSenders = channels[waits.find(row => row.behavior === 'sender')!.channels[0]! - 1]
  expect(ofSenders).toMatchObject({ capacity: 3, length: 3, senders: 100, receivers: 0 })
  expect(channels.map(({ receivers }) => receivers).toSorted((x, y) => x - y)).toEqual([0, 1, 1, 2])
  await expect
    .poll(async () => (await inspector.view('waits', { search: 'sender' })).waits.map(({ ms }) => ms! > 1_000))
    .toEqual([true])

  await using served = await dashboard(system, { port: 0 })
  expect(await troupe(served.url, 'waits')).toMatch(
    /100 +goroutine sender +\d+ s +waiting-actors\.ts +room in channel \d/,
  )
  inbox.close()
})

test('writes a profile of each thread, and names the busiest line of a blocked one', async () => {
  await using system = await createSystem({ threads: 2, blockedAfter: Infinity, endBlockedAfter: Infinity })
  await using served = await dashboard(system, { port: 0 })
  using folder = mkdtempDisposableSync(join(tmpdir(), 'profiles-'))
  const ref = await system.spawn(desk, undefined, { on: thread(2) })
  const profiled = troupe(served.url, 'profile', '--seconds', '2', '--out', folder.path, '--json')
  let isProfiling = true
  void profiled.finally(() => (isProfiling = false))
  const spin = async (): Promise<void> => (isProfiling ? ref.ask.spin(1_000).then(spin) : undefined)
  await spin()

  const { functions } = JSON.parse(await profiled) as { functions: unknown[] }
  expect(functions[0]).toMatchObject({ name: 'spin', at: SPINNING_LINE, threads: ['thread-2'] })
  expect(readdirSync(folder.path)).toEqual(
    expect.arrayContaining(['main.cpuprofile', 'thread-1.cpuprofile', 'thread-2.cpuprofile']),
  )
  expect(JSON.parse(readFileSync(join(folder.path, 'thread-2.cpuprofile'), 'utf8'))).toHaveProperty('timeDeltas')
})

test('a profile names a loop that was running before it began', async () => {
  await using system = await createSystem({ threads: 1, blockedAfter: 500, endBlockedAfter: Infinity })
  const inspector = await inspect(system)
  const blocked = new Promise(done => system.on('threadBlocked', ({ thread: id }) => id === 1 && done(id)))
  const gate = new ThreadGate()
  const spun = (await system.spawn(desk)).with({ deadline: 60_000 }).ask.spin(0, gate.word)
  await blocked
  const { functions } = await inspector.view('profile', { seconds: 1 }).finally(() => gate.open())
  expect(functions[0]).toMatchObject({ name: 'spin', at: SPINNING_LINE })
  await spun
})

test('a profile includes the threads that start while it records', async () => {
  await using system = await createSystem({ threads: 0, offload: { maxThreads: 1 } })
  const view = (await inspect(system)).view('profile', { seconds: 6 })
  await sleep(1_000)
  await system.run(crunch, 1_000)
  const { functions, unanswered } = await view
  expect(functions).toContainEqual(expect.objectContaining({ at: expect.stringContaining(FIXTURE) }))
  expect(unanswered).toEqual([])
})

test('the report of a blocked thread names the line that blocks after an await', async () => {
  await using system = await createSystem({ threads: 1, blockedAfter: 300 })
  const reports: Events['threadBlocked'][] = []
  system.on('threadBlocked', report => reports.push(report))
  const ref = await system.spawn(desk)
  // On a busy machine the thread may go on before it is asked for its line.
  await expect.poll(() => ref.ask.spin(2_000).then(() => reports.at(-1)?.at)).toBe(SPINNING_LINE)
})

test('the report of a blocked thread names a loop that awaits', async () => {
  await using system = await createSystem({ threads: 1, blockedAfter: 300 })
  const reports: Events['threadBlocked'][] = []
  system.on('threadBlocked', report => reports.push(report))
  const ref = await system.spawn(desk)
  await expect.poll(() => ref.ask.whirl(2_000).then(() => reports.at(-1)?.at)).toContain(FIXTURE)
})

test('a thread that is ended before it gives its line is reported as blocked, and then as lost', async () => {
  await using system = await createSystem({ threads: 1, blockedAfter: 200, endBlockedAfter: 230 })
  const events: string[] = []
  system
    .on('threadBlocked', ({ thread: id }) => id > 0 && events.push('blocked'))
    .on('threadLost', () => events.push('lost'))
  for (let round = 0; round < 3; round++) {
    const ref = await system.spawn(desk)
    await expect(ref.with({ deadline: 60_000 }).ask.spin(60_000)).rejects.toMatchObject({ name: 'ThreadLost' })
  }
  expect(events.join(' ')).toMatch(/^((blocked )+lost ?){3}$/)
})
