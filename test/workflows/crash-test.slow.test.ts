// `crashTest`: workflows that must pass it, and one for each fault that it must find.
import { randomBytes, randomInt, randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { behavior, type Ref, refusal } from '@troupe/actors'
import { persistent, workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { crashTest, CrashTestFailed, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, expectTypeOf, test } from 'vitest'

const DAY = 86_400_000
const TooLate = refusal('too-late')
const few = { shards: 1 }
let count = 0

function groupOf<Result>(run: (ctx: WorkflowContext<{ go: number }>) => Promise<Result>) {
  return sharded(workflow(import.meta, { name: `flow${++count}`, run }), few)
}

async function failureOf(attempt: Promise<unknown>): Promise<CrashTestFailed> {
  const error = await attempt.then(
    () => undefined,
    (reason: unknown) => reason,
  )
  expect(error).toBeInstanceOf(CrashTestFailed)
  return error as CrashTestFailed
}

/** A service that knows a repeated call by its key. */
const charges = new Map<string, number>()
const bank = { reset: () => charges.clear(), observe: () => [...charges.values()] }

const order = workflow(import.meta, {
  name: 'order',
  async run(ctx: WorkflowContext<{ shipped: string }>, price: number) {
    await ctx.step('charge', step => void charges.set(step.idempotencyKey, price), {
      undo: (_, step) => charges.set(step.idempotencyKey, -price),
    })
    const parcel = await ctx.receive('shipped', { within: 7 * DAY })
    if (parcel === undefined) throw TooLate()
    return parcel
  },
})
const orders = sharded(order, few)

const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 0 }),
  handlers: {
    add: (ctx, by: number) => (ctx.state.balance += by),
    stamp: () => Date.now() > 0 && Math.random() < 1,
  },
})
const withAccount = {
  setup: async (sim: Simulation) => (await sim.spawn(sharded(persistent(account), few))).at('ann'),
  reset: (ann: Ref<typeof account>) => ann.ask.add(100),
  observe: (ann: Ref<typeof account>) => ann.ask.add(0),
}

describe('passes', () => {
  test('a run with a signal, and lists its points', async () => {
    const signals = [{ at: DAY, name: 'shipped', value: 'parcel 9' }] as const
    const report = await crashTest(orders, { input: 40, signals, ...bank })
    expectTypeOf(report.result).toEqualTypeOf<string | undefined>()
    expect(report).toMatchObject({ status: 'done', result: 'parcel 9', effects: [40] })
    expect(report.points.slice(0, 5)).toEqual([
      'before commit 1 (before any step)',
      'after commit 1 (before any step)',
      "at the end of step 'charge'",
      "before commit 2 (after step 'charge')",
      "after commit 2 (after step 'charge')",
    ])
  })

  test('a run that is undone after a week, and one that is cancelled', async () => {
    const late = await crashTest(orders, { input: 40, ...bank })
    expect(late).toMatchObject({ status: 'failed', error: { code: 'too-late' }, effects: [40, -40] })
    expect(late.points).toContain("at the end of undo 'charge'")
    const cancelled = await crashTest(orders, { input: 40, cancelAt: 60_000, ...bank })
    expect(cancelled).toMatchObject({ status: 'cancelled', effects: [40, -40] })
  })

  test('clocks and random numbers in steps, in other actors and in listeners', async () => {
    const group = groupOf(async ctx => {
      ctx.log.info(String(new Date(0)))
      ctx.progress(ctx.now())
      const drawn = await ctx.step('draw', async step => {
        await step.group(account).at('ann').ask.stamp()
        return [Date.now(), new Date(), Math.random(), crypto.randomUUID(), randomUUID(), randomInt(9), randomBytes(4)]
      })
      return drawn
    })
    const realDate = Date
    const setup = (sim: Simulation) => withAccount.setup(sim.on('log', () => Date.now()))
    const { result } = await crashTest(group, { setup })
    expect((result![1] as Date).getUTCFullYear()).toBe(2001)
    expect(Date).toBe(realDate)
    expect(Object.hasOwn(performance, 'now')).toBe(false)
  })

  test('children, refs in the input, and effects that hold idempotency keys', async () => {
    const pay = workflow(import.meta, {
      name: 'pay',
      async run(ctx, to: Ref<typeof account>) {
        await ctx.step('add', step => to.with(step).ask.add(5))
        return await ctx.step('key', step => step.idempotencyKey)
      },
    })
    const payroll = workflow(import.meta, {
      name: 'payroll',
      keep: 0,
      run: (ctx, to: Ref<typeof account>) => ctx.child(pay, to),
    })
    const { effects, points } = await crashTest(sharded(payroll, few), {
      ...withAccount,
      setup: async sim => (await sim.spawn(sharded(pay, few)), await withAccount.setup(sim)),
      input: ann => ann,
    })
    expect(effects).toBe(105)
    expect(points.join('\n')).toMatch(/during step 'add' of pay '.*', at its wait 1/)
  })

  test('steps side by side, with a limit and with attempts that fail', async () => {
    const group = groupOf(async ctx => {
      const pay = (price: number) =>
        ctx.step(
          'pay',
          step => {
            if (step.attempt === 1 && price === 1) throw new Error('busy')
            charges.set(step.idempotencyKey, price)
          },
          { limit: { concurrency: 1 } },
        )
      await Promise.all([pay(1), pay(2)])
    })
    const { effects } = await crashTest(group, { ...bank, observe: () => new Set(charges.values()) })
    expect(effects).toEqual(new Set([1, 2]))
  })

  test('an outcome with a time, if `compare` leaves it out', async () => {
    const group = groupOf(async ctx => ({ sum: await ctx.step('add', () => 3), at: ctx.now() }))
    expect((await failureOf(crashTest(group))).message).toMatch(/result\.at is \d+ without the crash/)
    expect((await crashTest(group, { compare: ({ result }) => result?.sum })).result?.sum).toBe(3)
  })
})

describe('the crash test of a workflow fails', () => {
  test('for an effect that is not idempotent, and replays that point', async () => {
    const group = groupOf(ctx => ctx.step('charge', () => void charges.set(`${charges.size}`, 40)))
    const { message, point, seed } = await failureOf(crashTest(group, bank))
    expect(message).toContain("after a crash at point 3 of 5, at the end of step 'charge': the outcome differs")
    expect(message).toContain('effects is [ 40 ] without the crash, and [ 40, 40 ] with it')
    expect(message).toContain("The crash has repeated step 'charge'")
    expect(message).toContain('{ seed: 1, only: 3 }')
    expect((await failureOf(crashTest(group, { ...bank, seed, only: point! }))).message).toBe(message)
    expect((await crashTest(group, { ...bank, only: 1 })).points).toHaveLength(1)
  })

  test('for a key that each attempt draws again', async () => {
    const group = groupOf(ctx => ctx.step('charge', () => void charges.set(crypto.randomUUID(), 40)))
    await expect(crashTest(group, bank)).rejects.toThrow('[ 40, 40 ] with it')
  })

  test('for a call of an actor without the step', async () => {
    const group = groupOf(ctx => ctx.step('add', async step => void (await step.group(account).at('ann').ask.add(5))))
    await expect(crashTest(group, withAccount)).rejects.toThrow('effects is 105 without the crash, and 110 with it')
  })

  test('for a step that a crash cuts in two', async () => {
    let sim: Simulation
    const group = groupOf(ctx =>
      ctx.step('move', async () => {
        if (charges.has('from')) return
        charges.set('from', -5)
        await sim.sleep(100)
        charges.set('to', 5)
      }),
    )
    const { message } = await failureOf(crashTest(group, { ...bank, setup: started => void (sim = started) }))
    expect(message).toContain("during step 'move', at its wait 1")
    expect(message).toContain('[ -5, 5 ] without the crash, and [ -5 ] with it')
  })

  test('for a variable that a step sets', async () => {
    const group = groupOf(async ctx => {
      let total = 0
      await ctx.step('add', () => void (total = 3))
      await ctx.step('other', () => {})
      return total
    })
    await expect(crashTest(group)).rejects.toThrow('result is 3 without the crash, and 0 with it')
    const { message } = await failureOf(crashTest(group))
    expect(message).toContain('Look for a variable that a step sets')
    expect(message).not.toContain('outside any step')
  })

  test('for an effect outside any step, before a step or after one', async () => {
    const before = groupOf(async ctx => {
      charges.set(`${charges.size}`, 40)
      await ctx.step('other', () => {})
    })
    const first = await failureOf(crashTest(before, bank))
    expect(first.message).toContain('Look for an effect outside any step')
    expect(first.message).not.toContain('Look for a variable')
    const after = groupOf(async ctx => {
      await ctx.step('other', () => {})
      charges.set(`${charges.size}`, 40)
    })
    const second = await failureOf(crashTest(after, bank))
    expect(second.message).toContain('Look for an effect outside any step')
    expect(second.message).not.toContain('idempotencyKey')
  })

  test('for a misspelt signal, and names it', async () => {
    const waiting = groupOf(ctx => ctx.receive('go'))
    await expect(crashTest(waiting, { signals: [{ name: 'og' as 'go', value: 1 }] })).rejects.toThrow(
      "within 400 days: it waits for receive 'go'. Nothing has received the signal 'og'",
    )
  })

  test('for a real timer, however short, unless it only guards simulated work', async () => {
    for (const wait of [() => new Promise(done => setTimeout(done, 0)), () => delay(1)]) {
      await expect(crashTest(groupOf(ctx => ctx.step('wait', wait)))).rejects.toThrow(
        /step 'wait' waits for something that is not simulated: setTimeout\(\) at .*crash-test\.slow/,
      )
      await expect(crashTest(groupOf(ctx => Promise.race([ctx.step('quick', () => {}), wait()])))).rejects.toThrow(
        /the function sets a real timer\n {2}setTimeout\(\) at .*crash-test\.slow/,
      )
    }
    let sim: Simulation
    const guarded = groupOf(ctx =>
      ctx.step('call', async () => {
        const guard = setTimeout(() => {}, 1_000)
        await sim.sleep(10)
        clearTimeout(guard)
      }),
    )
    expect((await crashTest(guarded, { setup: started => void (sim = started) })).status).toBe('done')
  })

  test('for each read of a clock or random source that a replay cannot repeat, naming its line', async () => {
    const group = groupOf(async ctx => {
      const reads: unknown[] = [Date.now(), new Date(), Math.random(), crypto.randomUUID()]
      await ctx.step('first', () => Date.now())
      reads.push(randomInt(9)) // crypto.randomInt()
      await ctx.sleep(5_000)
      reads.push(randomBytes(1)) // crypto.randomBytes()
      reads.push(performance.now()) // performance.now()
      reads.push(process.hrtime.bigint()) // process.hrtime.bigint()
    })
    const { message, point } = await failureOf(crashTest(group))
    const lines = readFileSync(import.meta.filename, 'utf8').split('\n')
    const named = [...message.matchAll(/^ {2}(.+) at .*crash-test\.slow\.test\.ts:(\d+):\d+$/gm)]
    expect(named.map(([, , line]) => lines[Number(line) - 1]!.split('// ')[1])).toEqual(named.map(([, name]) => name))
    expect(named, message).toHaveLength(4)
    expect(point).toBeUndefined()
  })

  test('for a run that is stuck, never ends, or waits for the real world', async () => {
    const buggy = groupOf(async ctx => (await ctx.step('get', (): string[] => []))[0]!.length)
    await expect(crashTest(buggy)).rejects.toThrow(/without a crash: the run 'test' .* is stuck: .*TypeError/)
    const waiting = groupOf(ctx => ctx.receive('go'))
    await expect(crashTest(waiting)).rejects.toThrow("it waits for receive 'go'")
    const real = groupOf(ctx => ctx.step('fetch', () => new Promise(() => {})))
    await expect(crashTest(real)).rejects.toThrow("step 'fetch' waits for something that is not simulated")
  })

  test('for a fake that is not reset, and for wrong arguments', async () => {
    let calls = 0
    await expect(crashTest(groupOf(ctx => ctx.step('count', () => ++calls)))).rejects.toThrow('two runs differ')
    await expect(crashTest(order as never)).rejects.toThrow('sharded(order), not the workflow itself')
    await expect(crashTest(orders, { input: 1, cancelAt: 0, only: 99 })).rejects.toThrow('has the points 1 to')
    // @ts-expect-error -- the signal's value is a string
    await expect(crashTest(orders, { signals: [{ name: 'shipped', value: 1, at: -1 }] })).rejects.toThrow('a signal')
  })
})
