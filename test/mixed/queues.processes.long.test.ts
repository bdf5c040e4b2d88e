// A backlog of an earlier release goes on within its limits while the nodes are updated, and then rolled back.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { MixedCluster } from './cluster.ts'
import { CONCURRENCY, type Line, QUEUES, RATE } from './queues.ts'
import { checkOut, missing, PREVIOUS, programs } from './releases.ts'

const PATIENTLY = { timeout: 90_000, interval: 500 }
const STEPS = [
  { name: 'a', how: 'leave', to: 'this' },
  { name: 'b', how: 'kill', to: 'this' },
  { name: 'c', how: 'leave', to: 'this' },
  { name: 'c', how: 'kill', to: 'previous' },
  { name: 'b', how: 'leave', to: 'previous' },
  { name: 'a', how: 'kill', to: 'previous' },
] as const

/** The most attempts that ran at once. One that was killed has no end, and does not count. */
function peakOf(lines: readonly Line[]): number {
  const attemptOf = ([, , key, attempt]: Line): string => `${key} ${attempt}`
  const ended = new Set(lines.filter(([event]) => event === 'end').map(attemptOf))
  let active = 0
  return Math.max(
    ...lines.filter(line => ended.has(attemptOf(line))).map(([event]) => (event === 'start' ? ++active : --active)),
  )
}

test('beside the previous release, limits hold, and every job ends', { timeout: 600_000 }, async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster()
  onTestFinished(() => cluster.end())
  cluster.store = join(cluster.folder, 'store.sqlite')
  const log = join(cluster.folder, 'jobs.log')
  writeFileSync(log, '')
  const linesOf = (queue: string, event?: Line[0]): Line[] =>
    readFileSync(log, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map(text => JSON.parse(text) as Line)
      .filter(line => line[1] === queue && line[0] === (event ?? line[0]))
  const releases = { previous: await checkOut(join(cluster.folder, 'previous'), PREVIOUS), this: programs }
  for (const name of ['a', 'b', 'c'])
    await (await cluster.start(name, releases.previous, undefined, 0)).do('openQueues')
  const keys = await cluster.member('a').do('addJobs', log, 0)

  for (const [step, { name, how, to }] of STEPS.entries()) {
    await cluster.stop(name, how)
    const next = await cluster.start(name, releases[to], undefined, 0)
    await next.do('openQueues')
    const floors = QUEUES.map(queue => linesOf(queue, 'end').length + CONCURRENCY)
    keys.push(...(await next.do('addJobs', log, step + 1)))
    const stalled = (): string[] => QUEUES.filter((queue, at) => linesOf(queue, 'end').length <= floors[at]!)
    await expect.poll(stalled, PATIENTLY).toEqual([])
  }
  writeFileSync(`${log}.hurry`, '')
  await expect.poll(() => cluster.member('a').do('openJobs'), PATIENTLY).toEqual([])

  expect(new Set(QUEUES.flatMap(queue => linesOf(queue, 'end').map(([, , key]) => key)))).toEqual(new Set(keys))
  expect(QUEUES.map(queue => peakOf(linesOf(queue)))).toEqual(QUEUES.map(() => CONCURRENCY))
  // a job reads the clock a moment after its start, so the window is a little short
  const starts = linesOf('step with rate', 'start').map(line => line[4])
  expect(starts.filter((at, n) => at - (starts[n - RATE.count] ?? 0) < 0.8 * RATE.per)).toEqual([])
})
