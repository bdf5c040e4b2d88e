// A module that takes longer to load than `endBlockedAfter`. Under the test runner, threads use Troupe's module runner.
import { describe, expect, test } from 'vitest'
import { program } from './fixtures/program.ts'
import { beside, LOADS, LOOPS } from './fixtures/slow-loading/ways.ts'

describe.each([
  ['Node.js', async (way: string) => (await program('slow-loading', way)).stdout.trim()],
  ['the module runner', (way: string) => beside({ ...LOADS, ...LOOPS }[way]!)],
])('with %s', (_loader, outcomeOf) => {
  test.each(Object.keys(LOADS))('a slow load blocks no thread: %s', async way => expect(await outcomeOf(way)).toBe('2'))
  test.each(Object.keys(LOOPS))('an endless loop %s ends its thread', async way =>
    expect(await outcomeOf(way)).toBe('blocked,lost,ThreadLost,1'),
  )
})
