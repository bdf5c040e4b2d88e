// The report of a deadlock comes only if nothing in the process can ever happen again.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { flaggedProgram } from './fixtures/program.ts'

/** Without V8's timer for garbage, each report takes some three seconds. So a false one would come before the wake-up. */
const QUICK = '--no-memory-reducer'

describe.concurrent('goroutines that block each other', () => {
  test.for([0, 2])('are listed with their channels, on %s threads', async threads => {
    const { stdout, stderr } = await flaggedProgram([QUICK], 'standstill', threads, 0, 'nothing')
    const [first, ...lines] = stdout.trim().split('\n')
    expect([first, stderr]).toEqual(['all goroutines are asleep, and nothing can wake them. These wait:', ''])
    expect(lines.map(line => line.trim().replace(/channel \d/, 'channel N')).toSorted()).toEqual([
      '2 × goroutine doubler for room in channel N',
      'channel N holds 2 of 2 values; waiting: 2 senders, 0 receivers',
      'channel N holds 4 of 4 values; waiting: 1 sender, 0 receivers',
      `goroutine producer (${threads === 0 ? 'main' : 'thread 2'}) for room in channel N`,
      'goroutine waker (main) for a promise of its own',
      'rejected with AskCycle',
    ])
  })

  test('are listed although V8 has a timer for garbage, if all waits are known', async () => {
    const { stdout } = await flaggedProgram(
      ['--gc-memory-reducer-start-delay-ms=120000'],
      'standstill',
      1,
      1,
      'channel',
    )
    expect(stdout).toContain('all goroutines are asleep')
  })

  test.for([
    ['timer', 1],
    ['unrefTimer', 0],
    ['unrefTimer', 1],
    ['waitAsync', 0],
    ['waitAsync', 1],
    ['sleep', 1],
    ['run', 1],
    ['poolWork', 1],
    ['worker', 0],
  ] as const)('are not accused beside %s on thread %s', async ([source, on]) => {
    const ran = await flaggedProgram([QUICK], 'standstill', 1, on, source)
    expect(ran).toEqual({ code: 0, stdout: 'woken\n', stderr: '' })
  })

  test.for(['unrefSocket', 'signal'])('are not accused while a %s may wake them', async source => {
    const file = join(import.meta.dirname, 'fixtures/programs/standstill.ts')
    const child = spawn(process.execPath, [QUICK, file, '1', '0', source], { stdio: ['ignore', 'pipe', 'inherit'] })
    try {
      const lines = createInterface(child.stdout)
      const [ready] = (await once(lines, 'line')) as [string]
      const next = once(lines, 'line')
      await Promise.race([next, sleep(6_000)]) // no event says that a report stays away
      if (source === 'signal') child.kill('SIGUSR2')
      else connect(Number(ready.split(' ')[1]), '127.0.0.1').on('error', () => {})
      expect(await next).toEqual(['woken'])
    } finally {
      child.kill('SIGKILL')
    }
  })
})
