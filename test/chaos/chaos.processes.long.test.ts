// `pnpm chaos`, as a command: what it prints, and how it ends. What it checks takes longer than a test may.
import { execFile } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { readHistory } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { hasPgBouncer } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { forkForTest } from '../harness/processes.ts'

const MAIN = new URL('main.ts', import.meta.url).pathname

interface Ended {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}
/** With `--json`, `report` is what it has printed. */
async function reported(...args: string[]): Promise<Ended & { readonly report: any }> {
  const ended = await chaos(...args, '--json')
  if (ended.stdout === '') throw new Error(`pnpm chaos ${args.join(' ')} has reported nothing: ${ended.stderr}`)
  return { ...ended, report: JSON.parse(ended.stdout) }
}
async function chaos(...args: string[]): Promise<Ended> {
  try {
    return { code: 0, ...(await promisify(execFile)(process.execPath, [MAIN, ...args])) }
  } catch (error) {
    return error as Ended
  }
}

describe('pnpm chaos', { timeout: 60_000 }, () => {
  test('moves and kills, and says what it has counted', async () => {
    const { code, report, stderr } = await reported('moving', '--seconds', '3', '--seed', '1')
    expect(stderr).toBe('')
    const { subject, seed, counts, violations } = report
    expect({ subject, seed, violations, code }).toEqual({ subject: 'moving', seed: 1, violations: [], code: 0 })
    expect(counts).toMatchObject({ moves: expect.any(Number), kills: expect.any(Object), exactly: expect.any(Number) })
    expect(Math.min(counts.moves, counts.exactly, counts.answered, counts.events.threadLost)).toBeGreaterThan(0)
  })
  test('kills and stops processes, and says what it has counted', async () => {
    const { code, report, stderr } = await reported('nodes', '--seconds', '4', '--seed', '1')
    const { subject, seed, counts, violations } = report
    expect({ subject, seed, violations, code }, stderr).toEqual({ subject: 'nodes', seed: 1, violations: [], code: 0 })
    const { outages, processes, moves, answered } = counts
    expect(Math.min(outages.kill, outages.stop, processes.killed, moves, answered)).toBeGreaterThan(0)
  })
  test('loses nothing that a node has answered while it was cut off', { timeout: 300_000 }, async () => {
    const { code, report, stderr } = await reported('available', '--seconds', '15', '--seed', '1')
    const { counts, violations } = report
    expect({ violations, code }, stderr).toEqual({ violations: [], code: 0 })
    expect(Math.min(counts.answered, counts['by one node alone'], counts.outages.cut)).toBeGreaterThan(0)
  })
  test('replaces leaders, and says for how long nobody could write', { timeout: 180_000 }, async () => {
    const { code, report, stderr } = await reported('leaders', '--seconds', '1', '--seed', '1')
    const { counts, violations } = report
    expect({ violations, code }, stderr).toEqual({ violations: [], code: 0 })
    const { most } = counts['ms without a write']
    expect(most).toBeGreaterThan(0)
    expect(most).toBeLessThan(5_000)
  })
  test.each(['plain', 'replicated'])('has clients contend for locks, and writes what they saw: %s', async host => {
    const file = join(tmpdir(), `troupe-history-${process.pid}.jsonl`)
    try {
      const args = ['lock', '--host', host, '--seconds', '3', '--clients', '20', '--seed', '1', '--history', file]
      const { code, report, stderr } = await reported(...args)
      const { counts, violations } = report
      expect({ violations, code }, stderr).toEqual({ violations: [], code: 0 })
      expect(Math.min(counts.outages.pause, counts.granted, counts.written)).toBeGreaterThan(0)
      const history = readHistory(readFileSync(file, 'utf8'))
      expect(history).toHaveLength(counts.operations)
      expect(new Set(history.map(({ op }) => op))).toEqual(new Set(['acquire', 'write', 'read', 'release']))
    } finally {
      rmSync(file, { force: true })
    }
  })
  test('kills and stops replicas, and judges what their clients saw', { timeout: 120_000 }, async () => {
    const file = join(tmpdir(), `troupe-replicated-${process.pid}.jsonl`)
    try {
      const args = ['paxos', '--seconds', '4', '--clients', '6', '--seed', '1', '--history', file]
      const { code, report, stderr } = await reported(...args)
      const { counts, violations } = report
      expect({ violations, code }, stderr).toEqual({ violations: [], code: 0 })
      expect(Math.min(counts.outages.kill, counts.processes.killed, counts.operations.ok)).toBeGreaterThan(0)
      const history = readHistory(readFileSync(file, 'utf8'))
      const { ok = 0, fail = 0, info = 0 } = counts.operations
      expect(history).toHaveLength(ok + fail + info)
    } finally {
      rmSync(file, { force: true })
    }
  })
  test(
    'does everything at once to a group and its clients, and judges what they saw',
    { timeout: 300_000 },
    async () => {
      const { code, report, stderr } = await reported('all', '--seconds', '8', '--seed', '1')
      const { counts, violations } = report
      expect({ violations, code }, stderr).toEqual({ violations: [], code: 0 })
      // one that is to hit a process which has just been killed is left out
      expect(Object.keys(counts.faults).length).toBeGreaterThan(6)
      expect(Math.min(counts.processes.killed, counts.calls.answered)).toBeGreaterThan(0)
    },
  )
  test('fires timers and frees locks on time under each busy host', { timeout: 120_000 }, async () => {
    const { code, report, stderr } = await reported('time', '--seconds', '1', '--seed', '1')
    expect({ violations: report.violations, code }, stderr).toEqual({ violations: [], code: 0 })
    expect(report.counts.rounds).toEqual({ clock: 1 })
  })
  test('does one thing alone, if that is wanted', { timeout: 120_000 }, async () => {
    const args = ['all', '--only', 'clock,pause', '--seconds', '2', '--seed', '1']
    const { counts, violations } = (await reported(...args)).report
    expect({ violations, faults: Object.keys(counts.faults).toSorted() }).toEqual({ violations: [], faults: ['clock', 'pause'] }) // prettier-ignore
  })
  describe.skipIf(!hasPgBouncer)('persistent', { timeout: 300_000 }, () => {
    const briefly = ['persistent', '--seconds', '1', '--seed', '1']
    test.for(['postgres', 'pgbouncer', 'sqlite'])(
      'on %s, an old owner is fenced and the books are right',
      async store => {
        const { code, report, stderr } = await reported(...briefly, '--store', store, '--only', 'late')
        expect({ violations: report.violations, code }, stderr).toEqual({ violations: [], code: 0 })
        expect(Math.min(report.counts.transfers, report.counts.runs, report.counts['fenced batches'])).toBeGreaterThan(
          0,
        )
      },
    )
    test.for([
      ['postgres', 'fence', 'late'],
      ['pgbouncer', 'fence', 'late'],
      ['sqlite', 'fence', 'late'],
      ['postgres', 'repeats', 'answers'],
    ] as const)('on %s, it fails without the %s', async ([store, protection, only]) => {
      const { code, report } = await reported(...briefly, '--store', store, '--without', protection, '--only', only)
      expect(code).toBe(1)
      expect(report.violations).toContainEqual(expect.stringMatching(/^(doubled|overwritten): /))
    })
    test('it fails if the commit of a transaction is split', async () => {
      const { report } = await reported(...briefly, '--without', 'atomicity', '--only', 'blackout,blackout,blackout')
      expect(report.violations).toContainEqual(expect.stringMatching(/^split: /))
    })
  })
  test('Ctrl-C ends it early, and it says what it has counted', async () => {
    const child = forkForTest(MAIN, ['moving', '--seconds', '60', '--seed', '1'])
    await child.printed()
    await child.kill('SIGINT')
    expect({ code: await child.ended, text: child.stdout }).toEqual({
      code: 0,
      text: expect.stringMatching(/moves .*\n[^]*nothing that must hold was broken/),
    })
  })
  test.each([
    [['swimming'], /no subject 'swimming'/],
    [['moving', '--seconds', 'long'], /--seconds long/],
    [['moving', '--seed', '1.5'], /--seed 1.5/],
    [['lock', '--clients', '0'], /--clients 0/],
    [['all', '--only', 'kill,rain'], /no fault 'rain'/],
    [['persistent', '--store', 'sqlite', '--only', 'crash'], /no fault 'crash'/],
    [['persistent', '--without', 'luck'], /--without luck/],
  ])('%j makes no sense', async (args, message) => {
    const { code, stderr } = await chaos(...args)
    expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringMatching(message) })
  })
})
