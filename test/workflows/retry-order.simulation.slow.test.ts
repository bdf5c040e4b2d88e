// `retryRuns` lets the jobs of a queue run in their earlier order, whatever their keys are.
import { Refusal } from '@troupe/actors'
import { retryRuns } from '@troupe/actors/persistent'
import { expect, test } from 'vitest'
import { deployed, done, job } from './scripted.ts'
import { inWorld } from './simulated.ts'

const limit = { concurrency: 1 }

test.each([
  { limited: 'run', status: 'failed', started: 'in a row', count: 130 },
  { limited: 'run', status: 'failed', started: 'at once', count: 20 },
  { limited: 'run', status: 'failed', started: 'by a parent', count: 20 },
  { limited: 'run', status: 'stuck', started: 'in a row', count: 20 },
  { limited: 'step', status: 'failed', started: 'in a row', count: 20 },
  { limited: 'step', status: 'failed', started: 'at once', count: 20 },
] as const)('$status jobs with a limit for the $limited, started $started', ({ limited, status, started, count }) =>
  inWorld(async ({ jobs, run, sleep }) => {
    const keys = Array.from({ length: count }, (_, n) => `${(n * 37) % count}`)
    let isBroken = true
    if (limited === 'run') deployed.limit = limit
    deployed.job = async ctx => {
      if (ctx.key === 'parent') return await Promise.all(keys.map(key => ctx.start(job, undefined, { key })))
      if (isBroken && status === 'stuck') throw new Error(`bug ${done.push(ctx.key)}`)
      const work = (): unknown => done.push(ctx.key) && isBroken && Promise.reject(new Refusal('down'))
      return await ctx.step('work', work, limited === 'step' ? { limit } : {})
    }
    if (started === 'by a parent') await run('parent').ask.start()
    else if (started === 'at once') await Promise.all(keys.map(key => run(key).ask.start()))
    else for (const key of keys) await run(key).ask.start()
    await sleep(30_000)
    const first = done.splice(0)
    isBroken = false
    expect(await retryRuns(jobs, { where: { status } })).toEqual({ count })
    await sleep(20_000)
    expect(done).toEqual(first)
    expect(done).toHaveLength(count)
  }),
)
