// What the retry of a failed run does again, and what it takes over.
import { behavior, refusal } from '@troupe/actors'
import {
  persistent,
  queueOf,
  RetryAfter,
  type Step,
  transaction,
  type UndoStep,
  workflow,
} from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { beforeEach, describe, expect, test } from 'vitest'
import { type Ctx, deployed, done, isStuck, job, part, type Script, waitsFor } from './scripted.ts'
import { Gauge, inWorld, type World } from './simulated.ts'

const No = refusal('no')
/** The labels of the steps that fail. */
let broken: string[] = []
/** The idempotency keys that each step has had. */
let keys: Record<string, Set<string>> = {}
/** Why retries had to be forced. */
let refusals: string[] = []
beforeEach(() => void ([broken, keys, refusals] = [[], {}, []]))

/** A step that is named by the first word of its label. A label that ends in `*` has an undo. */
function step(ctx: Ctx, label: string, wait?: () => Promise<void>): Promise<string> {
  return ctx.step(
    label.split(' ')[0]!,
    async ({ idempotencyKey }) => {
      ;(keys[label] ??= new Set()).add(idempotencyKey)
      await wait?.()
      if (broken.includes(label)) throw label.startsWith('refuse') ? No() : new Error('broken')
      done.push(label)
      return idempotencyKey
    },
    { attempts: 1, undo: label.endsWith('*') ? () => done.push(`undo ${label}`) : undefined },
  )
}
async function steps(ctx: Ctx, ...labels: string[]): Promise<void> {
  for (const label of labels) await step(ctx, label)
}

async function fail({ run }: World, ...labels: string[]): Promise<void> {
  broken = labels
  await expect(run().ask.run()).rejects.toMatchObject({ name: 'Refusal' })
  broken = []
  done.length = 0
}
/** Retries the run while these steps are broken, by force if that is needed, and returns what it does. */
async function retry({ run }: World, ...labels: string[]): Promise<string[]> {
  broken = labels
  const { ask } = run()
  const force = async (error: Error & { code: string }): Promise<boolean> => {
    expect([error.code, (await ask.status()).status]).toEqual(['retry-needs-force', 'failed'])
    refusals.push(error.message)
    return await ask.retry({ force: true })
  }
  expect(await ask.retry().catch(force)).toBe(true)
  await run()
    .ask.result()
    .catch(() => {})
  expect((await run().ask.status()).status).toBe(labels.length > 0 ? 'failed' : 'done')
  return done.splice(0)
}

const loop =
  (end: (errors: unknown[]) => unknown): Script =>
  async ctx => {
    const errors: unknown[] = []
    for (const n of [1, 2, 3, 4]) await steps(ctx, `bill ${n}`, `mail ${n}`).catch(error => errors.push(error))
    if (errors.length > 0) throw end(errors)
  }
const cleaningUp =
  (end: (error: unknown) => unknown, ...cleanUp: string[]): Script =>
  async ctx => {
    await step(ctx, 'card').catch(() => step(ctx, 'invoice'))
    await step(ctx, 'ship').catch(async (error: unknown) => {
      await steps(ctx, ...cleanUp)
      throw end(error)
    })
    await step(ctx, 'mark shipped')
  }
const settling: Script = async ctx => {
  const results = await Promise.allSettled([steps(ctx, 'a', 'mail a'), step(ctx, 'b'), steps(ctx, 'c', 'mail c')])
  for (const result of results) if (result.status === 'rejected') throw result.reason
}
const refusingLate: Script = async ctx => {
  const receipt = await step(ctx, 'pay').catch(() => undefined)
  await steps(ctx, 'a', 'b')
  if (receipt === undefined) throw No()
}

test.for<[string, Script, string, string]>([
  ['steps in a row', ctx => steps(ctx, 'hold*', 'mail', 'pay', 'ship'), 'pay', 'hold*, pay, ship'],
  ['a fallback, and a clean-up', cleaningUp(error => error, 'log', 'mark lost'), 'card, ship', 'ship, mark shipped'],
  [
    'a refusal with a cause',
    cleaningUp(cause => Object.assign(No(), { cause }), 'log', 'mark lost'),
    'card, ship',
    'ship, mark shipped',
  ],
  ['a refusal in place of the failure', cleaningUp(() => No()), 'card, ship', 'ship, mark shipped'],
  ['a refusal after a clean-up', cleaningUp(() => No(), 'log'), 'card, ship', 'ship, mark shipped'],
  ['a refusal long after the failure', refusingLate, 'pay', 'pay'],
  ['a loop that throws its first error', loop(errors => errors[0]), 'bill 1, bill 3', 'bill 1, mail 1, bill 3, mail 3'],
  ['a loop that refuses', loop(() => No()), 'bill 2, bill 4', 'bill 2, mail 2, bill 4, mail 4'],
  ['branches that all settle', settling, 'a, b', 'a, b, mail a'],
])('a retry does only what is missing: %s', ([, code, failing, expected]) =>
  inWorld(async world => {
    deployed.job = code
    await fail(world, ...failing.split(', '))
    expect((await retry(world)).join(', ')).toBe(expected)
  }),
)

test('a failure that the function has handled is thrown again, and its step is not repeated', () =>
  inWorld(async world => {
    deployed.job = async ctx => {
      const card = await step(ctx, 'refuse card').catch(No.is)
      await steps(ctx, 'invoice', 'ship')
      return card
    }
    await fail(world, 'refuse card', 'ship')
    expect([await retry(world), await world.run().ask.result()]).toEqual([['ship'], true])
  }))

test('a clean-up is not repeated when the failure recurs', () =>
  inWorld(async world => {
    deployed.job = cleaningUp(error => error, 'refund', 'mark lost')
    await fail(world, 'ship')
    expect([await retry(world, 'ship'), await retry(world)]).toEqual([[], ['ship', 'mark shipped']])
  }))

describe('a step that a catch may have compensated', () => {
  const order =
    (first: string, reaction: string, end = (error: unknown) => error): Script =>
    async ctx => {
      await step(ctx, first)
      await step(ctx, 'pay 1').catch((error: unknown) => step(ctx, reaction).then(() => Promise.reject(end(error))))
    }
  const orders: Script = async ctx => {
    const errors: unknown[] = []
    for (const n of [1, 2])
      await steps(ctx, 'hold', `pay ${n}`).catch(error => (errors.push(error), step(ctx, 'release')))
    if (errors.length > 0) throw errors[0]
  }
  const releasing: Script = async ctx => {
    try {
      await steps(ctx, 'hold', 'pay 1')
    } finally {
      await step(ctx, 'release')
    }
  }
  const plainLoop: Script = async ctx => {
    const errors: unknown[] = []
    for (const n of [0, 1, 2]) await steps(ctx, 'hold', `pay ${n}`, 'mail').catch(error => errors.push(error))
    if (errors.length > 0) throw errors[0]
  }

  test.for<[string, number, Script]>([
    ['a rethrow', 1, order('hold', 'release')],
    ['a refusal of its own', 1, order('hold', 'release', () => No())],
    ['a finally', 1, releasing],
    ['a loop', 1, orders],
    ['a step that has an undo', 0, order('hold*', 'notify')],
    ['a notification that has an undo', 0, order('hold', 'notify*')],
    ['a loop that only goes on', 0, plainLoop],
    ['no catch', 0, ctx => steps(ctx, 'hold', 'pay 1')],
  ])('with %s, %i of two retries need force', ([, count, code]) =>
    inWorld(async world => {
      deployed.job = code
      await fail(world, 'pay 1')
      await retry(world, 'pay 1')
      await retry(world)
      expect(refusals).toEqual(
        Array(count).fill(expect.stringMatching(/skips step 'hold', but step 'release' .* undo/)),
      )
    }),
  )
})

test('a step between a failure and a refusal of the function is not taken for a clean-up', () =>
  inWorld(async world => {
    deployed.job = async ctx => {
      const check = await step(ctx, 'check').catch(() => undefined)
      await step(ctx, 'pay')
      if (check === undefined) throw No()
    }
    await fail(world, 'check')
    expect(await retry(world)).toEqual(['check'])
  }))

test('only a failed or stuck run is retried, and only an ended one deleted', () =>
  inWorld(async world => {
    const { ask } = world.run()
    const both = async (): Promise<boolean[]> => [await ask.retry(), await ask.delete()]
    expect(await both()).toEqual([false, false])
    await ask.start()
    await world.reach(isStuck)
    deployed.job = ctx => ctx.receive('go')
    expect(await both()).toEqual([true, false])
    await world.reach(waitsFor('receive'))
    expect(await both()).toEqual([false, false])
    await ask.signal('go', 1)
    await ask.result()
    expect(await both()).toEqual([false, true])
    expect([await ask.timeline(), await ask.start()]).toEqual([[], true])
  }))

test('signals and sleeps stay over, a race keeps its winner, and a wait that ran out starts again', () =>
  inWorld(async world => {
    deployed.job = async ctx => {
      const winner = await Promise.race([ctx.sleep(5_000), step(ctx, 'hold*', () => world.sleep(1_000))])
      const first = await ctx.receive('first')
      await ctx.sleep(20_000)
      if ((await ctx.receive('second', { within: 3_000 })) !== undefined) return [typeof winner, first]
      await step(ctx, 'remind')
      throw No()
    }
    const { ask } = world.run()
    await ask.signal('first', 1)
    await fail(world)
    await ask.retry()
    await world.sleep(2_000)
    await ask.signal('second', 2)
    await world.sleep(1_000)
    expect(await ask.status()).toMatchObject({ status: 'done', retries: 1 })
    expect(await ask.result()).toEqual(['string', 1])
  }))

test('parallel branches keep their own results, through crashes and a retry that fails earlier', () =>
  inWorld(async world => {
    let delays = [3_000, 1_000, 2_000]
    deployed.job = async ctx => {
      const mailed = await Promise.all(
        [0, 1, 2].map(async n => {
          await step(ctx, `hold ${n}*`, () => world.sleep(delays[n]!))
          return await ctx.step('mail', () => (done.push('mail'), n))
        }),
      )
      await step(ctx, 'pay')
      return mailed
    }
    await fail(world, 'pay')
    delays = [1_000, 3_000, 2_000]
    expect(await retry(world, 'hold 2*')).toEqual(['hold 1*', 'undo hold 2*', 'undo hold 1*'])
    broken = []
    await world.run().ask.retry()
    await world.crash()
    await world.reach(({ steps: open }) => open.length > 0)
    await world.crash()
    expect([await world.run().ask.result(), [...new Set(done)]]).toEqual([
      [0, 1, 2],
      ['hold 1*', 'hold 2*', 'hold 0*', 'pay'],
    ])
  }))

test('a step that has succeeded while the run failed is not repeated', () =>
  inWorld(async world => {
    deployed.job = ctx => Promise.all([step(ctx, 'pay'), step(ctx, 'mail', () => world.sleep(1_000))])
    await fail(world, 'pay')
    expect(await retry(world)).toEqual(['pay'])
  }))

test('code that has renamed a finished step cannot retry, but can cancel', () =>
  inWorld(async world => {
    deployed.job = ctx => steps(ctx, 'charge', 'ship')
    await fail(world, 'ship')
    deployed.job = ctx => steps(ctx, 'pay', 'ship')
    await world.run().ask.retry()
    expect((await world.reach(isStuck)).why).toMatch(/cannot be retried: .* finished step 'charge'/)
    deployed.job = ctx => steps(ctx, 'charge', 'pack', 'send')
    expect(await retry(world, 'send')).toEqual(['pack'])
    deployed.job = ctx => steps(ctx, 'pay')
    await world.run().ask.retry()
    await world.reach(isStuck)
    await world.run().ask.cancel()
    await expect(world.run().ask.result()).rejects.toMatchObject({ code: 'cancelled' })
  }))

test('retried runs wait for the limit of their workflow', () =>
  inWorld(async world => {
    const [gauge, runs] = [new Gauge(), ['a', 'b', 'c'].map(key => world.run(key))]
    deployed.limit = { concurrency: 1 }
    deployed.job = ctx => step(ctx, 'mail').then(() => step(ctx, 'pay', () => gauge.measure(world, 500)))
    broken = ['pay']
    await Promise.allSettled(runs.map(run => run.ask.run()))
    broken = []
    await Promise.all(runs.map(run => run.ask.retry().then(() => run.ask.result())))
    expect([gauge.peak, done]).toEqual([1, ['mail', 'mail', 'mail', 'pay', 'pay', 'pay']])
  }))

test('a retried run is queued at once, and does not bring back the limit under which it has failed', () =>
  inWorld(async world => {
    deployed.limit = { concurrency: 5 }
    deployed.job = ctx => step(ctx, 'pay')
    await fail(world, 'pay')
    deployed.limit = { concurrency: 2 }
    await queueOf(world.jobs).pause()
    await world.run('b').ask.start()
    await world.sleep(500)
    await world.run().ask.retry()
    expect(await world.run().ask.status()).toMatchObject({ status: 'queued' })
    await world.sleep(500)
    expect(await queueOf(world.jobs).status()).toMatchObject({ concurrency: 2, waiting: 2 })
  }))

describe('idempotency keys', () => {
  test.for([
    ['pay', 1],
    ['pay*', 3],
    ['refuse', 3],
  ] as const)('the failed step %s has %i in three tries', ([label, count]) =>
    inWorld(async world => {
      deployed.job = ctx => steps(ctx, 'hold*', label)
      await fail(world, label)
      await retry(world, label)
      await retry(world)
      expect([keys['hold*']!.size, keys[label]!.size]).toEqual([3, count])
    }),
  )

  const account = persistent(
    behavior(import.meta, {
      name: 'account',
      state: () => ({ balance: 0 }),
      handlers: {
        add(ctx, amount: number) {
          if (broken.includes(String(ctx.key))) throw No()
          return (ctx.state.balance += amount)
        },
      },
    }),
  )

  test('a transaction that was refused runs again', () =>
    inWorld(async world => {
      const accounts = await world.sim.spawn(sharded(account, { shards: 2 }))
      deployed.job = ctx =>
        ctx.step('pay', own =>
          transaction(own, [own.group(account).at('ann'), own.group(account).at('bob')], async (ann, bob) => [
            await ann.ask.add(-5),
            await bob.ask.add(5),
          ]),
        )
      await fail(world, 'bob')
      await retry(world)
      expect([await world.run().ask.result(), await accounts.at('ann').ask.add(0)]).toEqual([[-5, 5], -5])
    }))

  test('of the calls of one step, only the refused one runs again', () =>
    inWorld(async world => {
      const accounts = await world.sim.spawn(sharded(account, { shards: 2 }))
      const names = ['ann', 'bob', 'cy']
      deployed.job = ctx =>
        ctx.step('pay', async own => {
          for (const name of names) await own.group(account).at(name).with(own).ask.add(5)
        })
      await fail(world, 'bob')
      await retry(world, 'cy')
      await retry(world)
      expect(await Promise.all(names.map(name => accounts.at(name).ask.add(0)))).toEqual([5, 5, 5])
    }))

  const ann = (own: Step) => own.group(account).at('ann')
  describe.each([
    ['an ask', (own: Step) => ann(own).with(own).ask.add(5)],
    ['a transaction', (own: Step) => transaction(own, [ann(own)], held => held.ask.add(5))],
  ])('%s', (_, pay) => {
    const DAY_MS = 86_400_000
    const withAccount = (body: (world: World) => Promise<void>) =>
      inWorld(async world => {
        const accounts = await world.sim.spawn(sharded(account, { shards: 1 }))
        await body(world)
        expect(await accounts.at('ann').ask.add(0)).toBe(5)
      })
    async function pass({ sim }: World, days: number): Promise<void> {
      sim.jumpClock(days * DAY_MS)
      await sim.sleep(120_000)
    }

    test.each([() => new Error('broken'), No])('is not repeated by a retry after four weeks (%#)', failure =>
      withAccount(async world => {
        const work = (own: Step) => pay(own).then(() => broken.length > 0 && Promise.reject(failure()))
        deployed.job = ctx => ctx.step('pay', work, { attempts: 1 })
        await fail(world, 'pay')
        await pass(world, 28)
        expect(await retry(world)).toEqual([])
      }),
    )

    test.each([true, false])('is in doubt after its receipt has expired, if it was made: %s', wasMade =>
      withAccount(async world => {
        const work = async (own: Step): Promise<void> => {
          if (wasMade || own.attempt > 1) await pay(own)
          if (own.attempt === 1) throw new RetryAfter(50 * DAY_MS)
        }
        deployed.job = ctx => ctx.step('pay', work)
        await world.run().ask.start()
        for (const days of [0, 45, 10]) await pass(world, days)
        const inDoubt = { status: 'failed', why: expect.stringContaining('not known whether the first one ran') }
        expect(await world.run().ask.status()).toMatchObject(wasMade ? inDoubt : { status: 'done' })
      }),
    )

    test('is known to an undo that a later deployment adds', () =>
      withAccount(async world => {
        deployed.job = ctx => ctx.step('pay', pay).then(() => ctx.sleep(DAY_MS))
        await world.run().ask.start()
        await pass(world, 0)
        const undo = async (_: unknown, own: UndoStep) => done.push(String(await own.tookEffect(ann(own), 'add')))
        deployed.job = ctx => ctx.step('pay', pay, { undo }).then(() => ctx.sleep(DAY_MS))
        await world.run().ask.cancel()
        await pass(world, 0)
        expect(done).toEqual(['true'])
      }))

    test('of an undo runs once the actor no longer refuses it', () =>
      withAccount(async world => {
        broken = ['ann']
        deployed.job = ctx =>
          ctx.step('take', () => {}, { undo: (_, own) => pay(own) }).then(() => Promise.reject(No()))
        await world.run().ask.start()
        await pass(world, 0)
        expect(await world.run().ask.status()).toMatchObject({ why: expect.stringContaining('keeps failing') })
        broken = []
        await pass(world, 0)
        expect(await world.run().ask.status()).toMatchObject({ status: 'failed' })
      }))
  })
})

test('a journal that needs several commits is retried through crashes', () =>
  inWorld(async world => {
    const labels = Array.from({ length: 520 }, (_, n) => `mail ${n}`)
    deployed.job = ctx => Promise.all(labels.map(label => step(ctx, label))).then(() => step(ctx, 'pay'))
    await fail(world, 'pay')
    await world.run().ask.retry()
    await world.reach(({ finished }) => finished === 0 || done.length > 0)
    await world.crash()
    await world.run().ask.result()
    expect([new Set(done), (await world.run().ask.status()).finished]).toEqual([new Set(['pay']), 521])
  }))

test('a run that has continued is retried in its last part, and forgets that plan with the next', () =>
  inWorld(async world => {
    deployed.job = async (ctx, n: number = 1) => {
      await steps(ctx, `mail ${n}`, `pay ${n}`)
      return n < 3 ? await ctx.continueAsNew(n + 1) : n
    }
    await fail(world, 'pay 2')
    expect(await retry(world, 'pay 3')).toEqual(['pay 2', 'mail 3'])
    expect(await retry(world)).toEqual(['pay 3'])
  }))

test('a step that was done before a run continued does not count as done in the retry of a later part', () =>
  inWorld(async world => {
    deployed.job = async (ctx, isSecond?: boolean) => {
      if (isSecond) return await steps(ctx, 'check', 'mail 2')
      await steps(ctx, 'hold', 'mail 1', 'pay')
      return await ctx.continueAsNew(true)
    }
    await fail(world, 'pay')
    expect([await retry(world, 'check'), await retry(world)]).toEqual([['pay'], ['check', 'mail 2']])
  }))

describe('children', () => {
  const limited = workflow(import.meta, {
    name: 'limited',
    limit: { concurrency: 1 },
    run: (ctx: Ctx, name: string) => steps(ctx, `mail ${name}`, `ship ${name}`),
  })

  test('one that is no longer kept starts from its top, and says so unless it was undone', () =>
    inWorld(async world => {
      const brief = workflow(import.meta, { name: 'brief', keep: 0, run: (ctx: Ctx) => steps(ctx, 'mail', ctx.key) })
      await world.sim.spawn(sharded(brief, { shards: 2 }))
      deployed.job = async ctx => {
        await ctx.child(brief, undefined, { key: 'hold', undo() {} })
        await ctx.child(brief, undefined, { key: 'ship' })
      }
      await fail(world, 'ship')
      await world.sleep(2_000)
      world.logs.length = 0
      expect(await retry(world)).toEqual(['mail', 'hold', 'mail', 'ship'])
      expect(world.logs).toEqual([expect.stringMatching(/^brief\/ship .* repeats all its steps/)])
    }))

  test('a child workflow that parents share is retried with the parent that waits for it', () =>
    inWorld(async world => {
      deployed.job = (ctx, name?: string) => (name ? step(ctx, name) : ctx.child(job, 'ship', { key: 'shared' }))
      broken = ['ship']
      await world.run('shared').ask.start('ship')
      await fail(world, 'ship')
      expect(await retry(world)).toEqual(['ship'])
    }))

  test('under a limit, each step is done once, however often its child is cancelled in the queue', () =>
    inWorld(async world => {
      const group = await world.sim.spawn(sharded(limited, { shards: 2 }))
      deployed.job = ctx => Promise.all([step(ctx, 'pay', () => world.sleep(2_000)), ctx.child(limited, 'a')])
      await fail(world, 'ship a', 'pay')
      await queueOf(group).pause()
      expect(await retry(world, 'pay')).toEqual([])
      await queueOf(group).resume()
      expect(await retry(world)).toEqual(['ship a', 'pay'])
      expect(await queueOf(group).status()).toMatchObject({ active: 0, waiting: 0 })
    }))

  test.for([false, true])('failed and cancelled ones go on, undone ones start again (keys: %s)', hasKeys =>
    inWorld(async world => {
      deployed.part = async (ctx, [name, ms, hold]: [string, number, string]) => {
        await steps(ctx, `mail ${name}`)
        await ctx.sleep(ms).catch((error: Error) => step(ctx, 'ship nothing').then(() => Promise.reject(error)))
        await step(ctx, `ship ${name}`)
        return hold
      }
      deployed.job = async ctx => {
        const hold = await step(ctx, 'hold*')
        const child = (name: string, ms: number, undo?: () => void): Promise<unknown> =>
          ctx.child(part, [name, ms, hold], { key: hasKeys ? name : undefined, undo })
        const all = [child('kept', 1), child('undone', 1, () => {}), child('failed', 3_000), child('cancelled', 9_000)]
        return (await Promise.all(all)).map(seen => seen === hold)
      }
      await fail(world, 'ship failed')
      await world.run().ask.retry({ force: true }) // the cancelled child has cleaned up
      expect(await world.run().ask.result()).toEqual([false, true, true, true])
      expect(done).toEqual(['hold*', 'mail undone', 'ship undone', 'ship failed', 'ship cancelled'])
    }),
  )

  test('several calls with one key: the retried child keeps the input of the first call', () =>
    inWorld(async world => {
      deployed.part = (ctx, name) => steps(ctx, name as string, 'ship')
      deployed.job = async ctx => {
        await ctx.child(part, 'mail', { key: 'shared' }).catch(() => step(ctx, 'note'))
        await ctx.start(part, 'fax', { key: 'shared' })
        await ctx.child(part, 'mail', { key: 'shared' })
      }
      await fail(world, 'ship')
      expect(await retry(world)).toEqual(['ship'])
    }))

  test('a retry that fails before its child does not forget it, and one that was retried alone is not repeated', () =>
    inWorld(async world => {
      deployed.part = ctx => steps(ctx, 'mail', 'ship')
      deployed.job = ctx => Promise.all([step(ctx, 'hold*'), ctx.child(part)])
      await fail(world, 'ship')
      const { child } = (await world.run().ask.timeline())[1]!
      await retry(world, 'hold*')
      const { ask } = (await world.sim.spawn(sharded(part, { shards: 2 }))).at(child!.key)
      await ask.retry()
      await ask.result()
      expect(await retry(world)).toEqual(['ship', 'hold*'])
    }))
})
