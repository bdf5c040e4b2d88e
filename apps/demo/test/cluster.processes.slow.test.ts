// The README's first command.
import { expect, test } from 'vitest'
import { ended, run, type Sabotage, start } from './fixtures/demo-process.ts'

const LONG = { timeout: 180_000 }

test('pnpm demo cluster tells each step in one line, and verifies its figures', LONG, async () => {
  const { code, stdout, stderr } = await run('cluster')
  expect([code, stderr]).toEqual([0, ''])
  const subjects = [...stdout.matchAll(/^ *[\d.]+ s {2}(\w+)/gm)].map(([, subject]) => subject)
  expect(subjects.slice(0, 7)).toEqual(['cluster', 'Paxos', 'ring', 'locks', 'moves', 'moves', 'kill'])
  expect(stdout).toMatch(/40 airports: [1-9]\d* on node-1, [1-9]\d* on node-2, [1-9]\d* on node-3\n/)
  expect(stdout).toContain('30 between threads, 30 between processes\n')
  expect(stdout).toMatch(/(node-[23]) gets SIGKILL[^]*go on; (?!\1)node-\d leads\n/)
  expect(stdout).toMatch(/ [1-9]\d* airports woke on the other nodes/)
  expect(stdout).toMatch(/10,858 of 10,858 flights have landed\n\nVerified: all 200 figures/)
  for (const line of stdout.split('\n')) expect(line.length).toBeLessThanOrEqual(80)
})

test('it exits with 1 if a message comes out of order', LONG, async () => {
  const skip: Sabotage = ['durable/departure-boards.ts', 'announce(sent++)', 'announce(++sent)']
  const { code, stdout } = await ended(start(['cluster'], skip))
  expect(code).toBe(1)
  expect(stdout).toContain('NOT verified. The moves have lost, repeated or reordered messages.')
})
