// Runs that change more at once than one commit holds, in simulated time.
import { expect, test } from 'vitest'
import { deployed, done, part } from './scripted.ts'
import { aborted, inWorld } from './simulated.ts'

test('steps that end together may return more than one commit holds', () =>
  inWorld(async ({ run }) => {
    const text = 'x'.repeat(2 ** 21)
    deployed.job = async ctx =>
      (await Promise.all(Array.from({ length: 13 }, () => ctx.step('get', () => text)))).length
    expect(await run().with({ deadline: 10_000 }).ask.run()).toBe(13)
  }))

test('a run starts children whose inputs exceed one commit', () =>
  inWorld(async ({ run }) => {
    const text = 'x'.repeat(2 ** 21)
    deployed.part = async (_, input: string) => input.length
    deployed.job = ctx => Promise.all(Array.from({ length: 13 }, () => ctx.child(part, text)))
    expect(await run().with({ deadline: 10_000 }).ask.run()).toHaveLength(13)
  }))

test.each(['cancel', 'terminate'] as const)(
  '%s of a run with more queued steps than a commit holds frees the limit',
  how =>
    inWorld(async ({ run, reach }) => {
      const limit = { concurrency: 1 }
      deployed.job = (ctx, count: number) =>
        Promise.all(
          Array.from({ length: count }, () =>
            ctx.step('work', ({ signal }) => (done.push('work'), count === 1 || aborted(signal)), { limit }),
          ),
        )
      await run().ask.start(520)
      await reach(() => done.length > 0)
      await run().ask[how]()
      expect([await run('b').ask.run(1), done.length]).toEqual([[true], 2])
      expect(await run().ask.status()).toMatchObject({ status: 'cancelled', finished: 520 })
    }),
)
