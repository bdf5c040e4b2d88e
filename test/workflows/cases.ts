// What has gone wrong for users of other workflow engines, as one suite for the simulated store and the real ones.
import { refusal, type System } from '@troupe/actors'
import { Cancelled, type RunInfo, StepFailed } from '@troupe/actors/persistent'
import { beforeEach, expect, test } from 'vitest'
import {
  act,
  type Ctx,
  deployed,
  done,
  isStuck,
  logsOf,
  reset,
  type Run,
  spawnJobs,
  until,
  waitsFor,
} from './scripted.ts'

/** A system on a store of its own, which a test can restart and disturb. */
export interface Stage {
  readonly system: System
  sleep(this: void, ms: number): Promise<void>
  /** Ends the system, and starts another on the same store. */
  restart(): Promise<void>
  /** Makes the next commit fail or stay unanswered for a moment. */
  disturbCommit(this: void): void
  /** Raises the epoch of a run's key in the store, as the claim of a second owner does. */
  claim(this: void, key: string): Promise<void>
}

const NoStock = refusal('no-stock')
const DAY_MS = 86_400_000

/** Defines the tests. `onStage` runs one of them on a new stage. `longRun` is the number of steps of the long run. */
export function workflowCases(
  onStage: (body: (stage: Stage) => Promise<void>) => Promise<void>,
  longRun: number,
): void {
  interface Scene extends Pick<Stage, 'sleep' | 'disturbCommit' | 'claim'> {
    /** The run with the key `a`, or another one, on the current system. */
    run(this: void, key?: string): Run
    restart(this: void): Promise<void>
    reach(this: void, fits: (info: RunInfo) => boolean): Promise<RunInfo>
  }
  const scenario = (body: (scene: Scene) => Promise<void>): Promise<void> =>
    onStage(async stage => {
      const open = () => (logsOf(stage.system), spawnJobs(stage.system))
      let jobs = await open()
      const run = (key = 'a'): Run => jobs.at(key).with({ deadline: 600_000 })
      const restart = async (): Promise<void> => {
        await stage.restart()
        jobs = await open()
      }
      await body({ ...stage, run, restart, reach: fits => until(run(), fits, stage.sleep) })
    })
  beforeEach(reset)

  test('a signal is never lost, at whatever moment the run starts to wait', () =>
    scenario(async ({ run, sleep }) => {
      deployed.job = async ctx => (await act(ctx, 'ask'), await ctx.receive('answer'))
      const answers = Array.from({ length: 24 }, async (_, n) => {
        const started = run(`k${n}`).ask.start()
        // the last ones come as the run leaves memory
        await sleep(n < 12 ? n : 980 + 4 * (n - 12))
        await run(`k${n}`).ask.signal('answer', n)
        await started
        return await run(`k${n}`).ask.result()
      })
      expect(await Promise.all(answers)).toEqual(Array.from({ length: 24 }, (_, n) => n))
    }))

  test('a signal does not start a step again while it runs', () =>
    scenario(async ({ run }) => {
      const [entered, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      deployed.job = async ctx => {
        await ctx.step('slow', () => (done.push('slow'), entered.resolve(), gate.promise))
        return [await ctx.receive('n'), await ctx.receive('n')]
      }
      await run().ask.start()
      await entered.promise
      for (const n of [1, 2]) await run().ask.signal('n', n)
      await run().ask.start()
      gate.resolve()
      expect([await run().ask.result(), done]).toEqual([[1, 2], ['slow']])
    }))

  test('a replay gives parallel branches their outcomes in the first order', () =>
    scenario(async scene => {
      const { run, restart, reach } = scene
      const secondHasFetched = Promise.withResolvers<void>()
      const seen: string[][] = []
      deployed.job = async ctx => {
        const order: string[] = []
        const branch = async (name: string, first: Promise<void>): Promise<string> => {
          await ctx.step('wait', () => first)
          const fetched = await ctx.step('fetch', () => (done.push(name), `for ${name}`))
          order.push(name)
          secondHasFetched.resolve()
          return fetched
        }
        const results = await Promise.all([
          branch('first', secondHasFetched.promise),
          branch('second', Promise.resolve()),
        ])
        seen.push([...order, ...results])
        await ctx.receive('go')
      }
      await run().ask.start()
      await reach(waitsFor('receive'))
      await restart()
      await run().ask.signal('go')
      await run().ask.result()
      expect(seen).toEqual(Array.from({ length: 2 }, () => ['second', 'first', 'for first', 'for second']))
      expect(done).toEqual(['second', 'first'])
    }))

  test('a race ends with its winner', () =>
    scenario(async ({ run }) => {
      let reason: unknown
      const never = ({ signal }: { signal: AbortSignal }): Promise<string> =>
        new Promise(() => signal.addEventListener('abort', () => (reason = signal.reason)))
      deployed.job = ctx =>
        Promise.race([
          ctx.sleep(DAY_MS).then(() => 'long'),
          ctx.receive('never'),
          ctx.step('hangs', never),
          ctx.sleep(100).then(() => 'short'),
        ])
      expect(await run().ask.run()).toBe('short')
      expect((await run().ask.timeline()).map(({ status }) => status)).toEqual([
        'abandoned',
        'abandoned',
        'abandoned',
        'done',
      ])
      expect(reason).toMatchObject({ code: 'step-interrupted' })
    }))

  test('an old owner can neither take a signal nor store a result', () =>
    scenario(async ({ run, claim }) => {
      const [entered, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      deployed.job = async ctx => {
        const owner = await ctx.step('who', async ({ attempt }) => (entered.resolve(), await gate.promise, attempt))
        const signal = await ctx.receive('word')
        await act(ctx, `after ${owner}`)
        return signal
      }
      await run().ask.start()
      await run().ask.signal('word', 'once')
      await entered.promise
      const result = run().ask.result()
      await run().ask.status()
      await claim('a')
      gate.resolve()
      expect([await result, done]).toEqual(['once', ['after 2']])
    }))

  test('cancel says truly whether the run ends as cancelled', () =>
    scenario(async ({ run, sleep }) => {
      deployed.job = async (ctx, name: string) => {
        await act(ctx, `${name} 1`)
        await ctx.sleep(name === 'k0' ? DAY_MS : 10).catch(() => {})
        return await act(ctx, `${name} 2`)
      }
      const verdicts = Array.from({ length: 16 }, async (_, n) => {
        const name = `k${n}`
        await run(name).ask.start(name)
        await (n === 15 ? run(name).ask.result() : sleep(4 * n))
        const isCancelled = await run(name).ask.cancel()
        const outcome = await run(name)
          .ask.result()
          .catch((error: unknown) => Cancelled.is(error))
        const count = (prefix: string): number => done.filter(line => line.startsWith(`${prefix}${name} `)).length
        expect([outcome, count('undo ')]).toEqual(isCancelled ? [true, count('')] : [`${name} 2`, 0])
        expect(await run(name).ask.cancel()).toBe(isCancelled)
        return isCancelled
      })
      expect(new Set(await Promise.all(verdicts))).toEqual(new Set([true, false]))
    }))

  test('code with a renamed step does nothing, names both steps, and can be replaced', () =>
    scenario(async scene => {
      const { run, restart, reach } = scene
      const code = (first: string) => async (ctx: Ctx) => {
        await act(ctx, first)
        await ctx.receive('go')
        throw NoStock()
      }
      deployed.job = code('charge')
      await run().ask.start()
      await reach(waitsFor('receive'))
      await restart()
      deployed.job = code('pay')
      await run().ask.signal('go')
      const { why } = await reach(isStuck)
      expect(why).toBe("the run has finished step 'charge', but this code comes to step 'pay' instead")
      expect(done).toEqual(['charge'])
      deployed.job = code('charge')
      expect(await run().ask.resume()).toBe(true)
      await expect(run().ask.result()).rejects.toSatisfy(NoStock.is)
      expect(done).toEqual(['charge', 'undo charge'])
    }))

  test('a mistake in the code undoes nothing', () =>
    scenario(async ({ run, reach }) => {
      deployed.job = async ctx => (await act(ctx, 'charge'), JSON.parse('{'))
      await run().ask.start()
      expect((await reach(isStuck)).why).toMatch(/^its code has thrown SyntaxError: /)
      deployed.job = ctx => act(ctx, 'charge')
      await run().ask.resume()
      expect([await run().ask.result(), done]).toEqual(['charge', ['charge']])
    }))

  test('a run that restarts between two attempts goes on with those that are left', () =>
    scenario(async scene => {
      const { run, restart, reach } = scene
      const keys = new Set<string>()
      deployed.job = ctx =>
        ctx.step(
          'call',
          ({ attempt, idempotencyKey }) => {
            done.push(`attempt ${attempt}`)
            keys.add(idempotencyKey)
            throw new Error(`down ${attempt}`)
          },
          { attempts: 3, backoff: { first: 400, longest: 400 } },
        )
      await run().ask.start()
      await reach(({ steps }) => steps[0]?.status !== 'running' || done.length > 1)
      await restart()
      const error = await run()
        .ask.result()
        .catch((thrown: unknown) => thrown)
      expect(StepFailed.is(error) && error.data).toEqual({ step: 'call', attempts: 3, error: 'Error: down 3' })
      expect([done, keys.size]).toEqual([['attempt 1', 'attempt 2', 'attempt 3'], 1])
    }))

  test('when storing a result fails for a moment, the commit is repeated and not the step', () =>
    scenario(async scene => {
      deployed.job = async ctx => {
        await ctx.step('pay', () => (done.push('pay'), scene.disturbCommit()))
        await act(ctx, 'ship')
      }
      await scene.run().ask.run()
      expect(done).toEqual(['pay', 'ship'])
    }))

  test(`no limit ends a run of ${longRun} steps`, () =>
    scenario(async ({ run, restart, reach }) => {
      let calls = 0
      deployed.job = async ctx => {
        let sum = 0
        for (let from = 0; from < longRun; from += 500) {
          const batch = Array.from({ length: 500 }, (_, n) => ctx.step('add', () => (calls++, from + n)))
          for (const n of await Promise.all(batch)) sum += n
        }
        await ctx.receive('go')
        return sum
      }
      await run().ask.start()
      await reach(waitsFor('receive'))
      await restart()
      await run().ask.signal('go')
      expect([await run().ask.result(), calls]).toEqual([(longRun * (longRun - 1)) / 2, longRun])
      expect(await run().ask.timeline({ after: longRun - 1 })).toMatchObject([{ name: 'add' }, { name: 'go' }])
    }))

  test("an approval after a deployment goes on with today's code, which sees the stored past", () =>
    scenario(async scene => {
      const { run, restart, reach } = scene
      const times: number[] = []
      const code = (last: string) => async (ctx: Ctx, input: unknown) => {
        const drawn = await ctx.step('draw', () => (done.push('draw'), new Map([['at', new Date(7)]])))
        times.push(ctx.now())
        return [input, drawn, await ctx.receive('approved'), await act(ctx, last)]
      }
      deployed.job = code('old way')
      await run().ask.start({ text: 'a\0b', big: 1n })
      await reach(waitsFor('receive'))
      await restart()
      deployed.job = code('new way')
      await run().ask.signal('approved', true)
      expect(await run().ask.result()).toEqual([
        { text: 'a\0b', big: 1n },
        new Map([['at', new Date(7)]]),
        true,
        'new way',
      ])
      expect([done, times.length, new Set(times).size]).toEqual([['draw', 'new way'], 2, 1])
    }))

  test('signals wait in order for a receive in a loop, and a wait that has run out takes none', () =>
    scenario(async scene => {
      const { run, restart, reach } = scene
      deployed.job = async ctx => {
        const answers = [await ctx.receive('answer', { within: 20 })]
        await ctx.receive('go')
        for (let round = 0; round < 3; round++) answers.push(await ctx.receive('answer', { within: DAY_MS }))
        return answers
      }
      await run().ask.start()
      await reach(({ finished }) => finished === 1)
      for (const answer of ['x', 'y']) await run().ask.signal('answer', answer)
      await restart()
      await run().ask.signal('go')
      await run().ask.signal('answer', 'z')
      expect(await run().ask.result()).toEqual([undefined, 'x', 'y', 'z'])
      expect(await run().ask.signal('answer', 'late')).toBe(false)
    }))
}
