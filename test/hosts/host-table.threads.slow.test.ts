// Each part of `ctx` under each host, through a close and a restart from disk. docs/start/choosing-a-host.md must say what happens.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSystem, type System } from '@troupe/actors'
import { expect, onTestFinished, test } from 'vitest'
import {
  beginPart,
  type Begun,
  describeError,
  documented,
  HOSTS,
  open,
  type Part,
  type Subject,
} from '../fixtures/host-table.ts'

/** Those that leave something behind in the actor, or a caller waiting. */
const PENDING = ['later', 'forward', 'timers', 'pipe', 'go', 'watch'] as const satisfies Part[]
const TICK_MS = 20

const start = async (dataDir: string): Promise<System> =>
  (await createSystem({ threads: 1, dataDir, node: { name: 'a', cluster: `hosts-${process.pid}` } }))
    .on('fault', () => {})
    .on('log', () => {})
const openAll = async (system: System, host: string): Promise<Map<string, Subject>> =>
  new Map(
    await Promise.all(
      ['state', ...PENDING].map(async name => [name, await open(system, host, { name, durable: true })] as const),
    ),
  )

/** Resolves once the part waits, or has been refused. */
async function beginAndWait(system: System, ref: Subject, part: Part): Promise<Begun> {
  const begun = await beginPart(system, ref, part, 3_600_000)
  if (part === 'timers') await ref.ask.tick(TICK_MS)
  if (part === 'timers' || part === 'watch') await begun.called
  else await expect.poll(async () => begun.error !== undefined || (await begun.gate.ask.waiting()) > 0).toBe(true)
  return begun
}

test.each(HOSTS)('through a close and a restart: %s', async host => {
  const dataDir = await mkdtemp(join(tmpdir(), 'troupe-'))
  onTestFinished(() => rm(dataDir, { recursive: true }))
  const expected = documented('Close and restart')[host]!
  const observed: Record<string, string> = { stopping: 'does not run' }

  await using first = await start(dataDir)
  first.on('log', ({ text }) => void (text === 'stopping' && (observed['stopping'] = 'runs')))
  const before = await openAll(first, host)
  await before.get('state')!.ask.finish()
  const begun = await Promise.all(PENDING.map(part => beginAndWait(first, before.get(part)!, part)))
  for (const [at, { error }] of begun.entries()) if (error) observed[PENDING[at]!] = describeError(PENDING[at]!, error)
  await first.close({ drain: false })
  await Promise.all(begun.map(({ called }) => called))
  for (const [at, { error }] of begun.entries()) if (error) observed[PENDING[at]!] ??= 'the ask fails'

  await using second = await start(dataDir)
  const after = await openAll(second, host)
  observed['state'] = (await after.get('state')!.ask.finished()) === 1 ? 'kept' : 'reset'
  const ticks = await after.get('timers')!.ask.finished()
  const goesOn = async (part: Part): Promise<boolean> =>
    (await after.get(part)!.ask.finished()) > (part === 'timers' ? ticks : 0)
  const left = PENDING.filter(part => observed[part] === undefined)
  // What goes on is waited for. What ends can only be given time to show that it has not.
  for (const part of left)
    if (expected[part] === 'goes on') await expect.poll(() => goesOn(part), { message: part }).toBe(true)
  await sleep(10 * TICK_MS)
  for (const part of left) observed[part] = (await goesOn(part)) ? 'goes on' : 'ends'
  expect(observed).toEqual(expected)
})
