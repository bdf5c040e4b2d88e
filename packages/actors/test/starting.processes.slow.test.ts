// Threads that cannot start, and what threads have of the program's own start.
import { describe, expect, test } from 'vitest'
import { canLimitThreads, flaggedProgram, program, programWithFewThreads } from './fixtures/program.ts'

const fixture = (name: string): string => new URL(`./fixtures/${name}`, import.meta.url).href
const lines = (...all: string[]): string => all.map(line => `${line}\n`).join('')

describe('a thread that fails before it is ready is lost, and its successors later and later', () => {
  test.each([
    ['main-only.mjs', 'Setting process.umask() is not supported in workers'],
    ['exits-elsewhere.mjs', 'worker exited with code: 7'],
  ])('a hook ends it (%s)', async (hook, why) => {
    const { code, stdout } = await flaggedProgram([`--import=${fixture(hook)}`], 'hooked')
    expect(stdout).toBe(
      lines(
        `lost 1: it could not start: ${why}`,
        'core#1.1.0.spawn: thread 1 has ended',
        `lost 2: it could not start: ${why}`,
        `run 'square': the thread for it has ended: it could not start: ${why}`,
      ),
    )
    expect(code).toBe(0)
  })

  // `ulimit -u`, or a container's pids.max
  test.runIf(canLimitThreads).each([
    [
      'successor',
      'lost 1: worker exited with code: 3',
      'lost 2: it could not start: EAGAIN',
      'lost 3: it could not start: EAGAIN',
      'fine',
    ],
    ['first', 'it could not start: EAGAIN', 'thread-lost: core#1.1.0.spawn: thread 1 has ended'],
    ['watchdog', 'threads are not watched: their watchdog failed, and is started again', 'watched again'],
    [
      'run',
      [1, 2].map(() => "thread-lost: run 'count': the thread for it has ended: it could not start: EAGAIN").join(' '),
      '1', // those that had been refused have not run
    ],
    ['node', 'node-refused: this node could not start: EAGAIN'],
  ])('the machine grants no more threads (%s)', async (who, ...said) => {
    const { code, stdout } = await programWithFewThreads('few-threads', who)
    expect(stdout).toBe(lines(...said))
    expect(code).toBe(0)
  })
})

test('modules find the program’s arguments on every thread', async () => {
  const { stdout } = await program('arguments', '--rate', 3)
  expect(stdout).toBe(lines('--rate 3', '--rate 3', '--rate 3'))
})

test('a host thread starts without the large modules of Node.js that few actors need', async () => {
  const { stdout } = await program('loaded')
  expect(stdout).toBe(lines('loaded: '))
})
