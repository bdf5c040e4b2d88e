// The copies of a shard under partitions, crashes, lost disks and older folders, from seeds. SEEDS=5000 looks longer.
import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { firstSeed } from '../../../test/harness/first-seed.ts'
import { type Options, type Report, World, type Wrong } from './copies-world.ts'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 600) / 5)
const FIRST_SEED = firstSeed(1)

/** What was wrong with the first seed of these in which something was. */
async function first(
  from: number,
  to: number,
  options: Options,
  seen?: (report: Report) => void,
): Promise<string | undefined> {
  for (let seed = from; seed < to; seed++) {
    await setImmediate() // what a WeakRef was asked for stays in memory until then
    try {
      const report = new World(seed, options).run()
      seen?.(report)
    } catch (error) {
      return `seed ${seed}: ${(error as Error).message.split('\n')[0]}`
    }
  }
  return undefined
}

test.each<Options>([{}, { nodes: 3 }, { write: 3, lostDisks: 2 }, { lostDisks: 0 }])(
  'nothing that was answered is lost, and all copies end up the same: %j',
  async options => {
    const sum = { changes: 0, alone: 0, unknown: 0, reads: 0, dated: 0, behind: 0 }
    const add = (report: Report): void => {
      for (const name of Object.keys(sum) as (keyof typeof sum)[]) sum[name] += report[name]
    }
    expect(await first(FIRST_SEED, FIRST_SEED + SEEDS, options, add)).toBeUndefined()
    // it has met what it is about
    for (const name of ['changes', 'alone', 'reads', 'dated', 'behind'] as const)
      expect(sum[name], name).toBeGreaterThan(SEEDS)
    expect(sum.unknown).toBeLessThan(sum.changes / 10)
  },
)

test.each<Options>([{ slowAnswers: true }, { strayChanges: true, longNames: true }])(
  'copies end up the same, and short tokens stand for all that was seen: %j',
  async options => {
    let shortened = 0
    expect(
      await first(FIRST_SEED, FIRST_SEED + SEEDS, options, report => (shortened += report.shortened)),
    ).toBeUndefined()
    expect(shortened > SEEDS).toBe(options.longNames === true)
  },
)

test('a node comes back that was given up: after an older disk, a disk thrown away, a deletion', async () => {
  for (const seed of [106, 395, 331]) expect(await first(seed, seed + 1, { write: 3, lostDisks: 2 })).toBeUndefined()
})

/** With a lost disk, something may be missing that nobody answers for. */
const whole: Options = { lostDisks: 0 }
test.each<[Wrong, Options?]>([
  ['names come again'],
  ['the disk says yes before it has it'],
  ['half an answer looks whole'],
  ['copies are taken away'],
  ['others claim to have seen everything'],
  ['who leaves gives nothing', whole],
  ['nobody misses a summary that was lost'],
])('it is found out when %s', async (wrong, options) => {
  expect(await first(1, 400, { ...options, wrong })).toMatch(/^seed/)
})
