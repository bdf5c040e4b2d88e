// A bug ends the function of a cancelled run. If a deployment fixes it while the run is undone, the undoing goes on.
import { refusal } from '@troupe/actors'
import { describe, expect, test } from 'vitest'
import { act, type Ctx, deployed, done, isStuck, part } from './scripted.ts'
import { inWorld, type World } from './simulated.ts'

const DAY = 86_400_000
const UNDO_MS = 2_000
const No = refusal('no')

/** Two steps whose undos take their time, and take effect only if their process has not crashed. */
async function bookAndPay(ctx: Ctx, world: World): Promise<void> {
  for (const name of ['book', 'pay']) {
    const undo = async (): Promise<void> => {
      const { sim } = world
      await sim.sleep(UNDO_MS)
      if (sim === world.sim) done.push(`undo ${name}`)
    }
    await ctx.step(name, () => void done.push(name), { undo })
  }
}

/** What the function does after its two steps. `bug` throws until it is fixed. */
const RESTS: Record<string, (ctx: Ctx, bug: () => Promise<void>) => Promise<unknown>> = {
  'a step': (ctx, bug) => bug().then(() => act(ctx, 'ship')),
  '700 steps': (ctx, bug) => bug().then(() => Promise.all(Array.from({ length: 700 }, () => act(ctx, 'ship')))),
  'the start of another run': (ctx, bug) => bug().then(() => ctx.start(part, undefined)),
  'its end': (_, bug) => bug(),
  'a step beside a sleep': (ctx, bug) =>
    Promise.all([
      ctx.sleep(DAY),
      ctx.sleep(1).then(async () => {
        await bug()
        await act(ctx, 'ship')
      }),
    ]),
}
const BUGS: Record<string, () => Promise<void>> = {
  'an error': () => Promise.reject(new TypeError('a bug')),
  'a foreign await': () => new Promise(() => {}),
}

for (const [kind, bug] of Object.entries(BUGS))
  describe.for(Object.entries(RESTS))(`with ${kind} before %s`, ([, rest]) => {
    test.for([
      ['first', 0.5],
      ['second', 1.5],
    ] as const)('a fix during the %s undo leaves no step in effect', ([, undos]) =>
      inWorld(async world => {
        const code = (mayFail: typeof bug) => (ctx: Ctx) => bookAndPay(ctx, world).then(() => rest(ctx, mayFail))
        deployed.part = ctx => act(ctx, 'part')
        deployed.job = code(bug)
        await world.run().ask.start()
        await world.sleep(1_000)
        await world.run().ask.cancel()
        await world.sleep(undos * UNDO_MS)
        deployed.job = code(() => Promise.resolve())
        await world.crash()
        await world.sleep(120_000)
        expect(await world.run().ask.status()).toMatchObject({ status: 'cancelled' })
        expect(done).toEqual(['book', 'pay', 'undo pay', 'undo book'])
      }),
    )
  })

test('a cancelled run that has given up a sleep, and still waits for its child, is undone after a fix', () =>
  inWorld(async world => {
    const code = (hasBug: boolean) => async (ctx: Ctx) => {
      const ship = async (): Promise<void> => {
        if (hasBug) throw new TypeError('a bug')
        await act(ctx, 'ship')
      }
      await Promise.all([ctx.child(part, undefined), ctx.sleep(DAY), ctx.sleep(500).then(ship)])
    }
    deployed.part = ctx => bookAndPay(ctx, world).then(() => ctx.sleep(DAY))
    deployed.job = code(true)
    await world.run().ask.start()
    await world.reach(isStuck)
    await world.run().ask.cancel()
    await world.sleep(UNDO_MS / 2)
    deployed.job = code(false)
    await world.crash()
    await world.sleep(120_000)
    expect(await world.run().ask.status()).toMatchObject({ status: 'cancelled' })
    expect(done).toEqual(['book', 'pay', 'undo pay', 'undo book'])
    // Other code could not replay a journal with a call that only the fix makes.
    expect((await world.run().ask.timeline()).map(({ name }) => name)).not.toContain('ship')
  }))

test("a workflow's clean-up runs in full after a code fix, while a child workflow is being undone", () =>
  inWorld(async world => {
    const code = (hasBug: boolean) => async (ctx: Ctx) => {
      void ctx.child(part, undefined).catch(() => {})
      await ctx.receive('never').catch(async () => {
        void ctx.sleep(DAY)
        if (hasBug) throw new TypeError('a bug')
        await act(ctx, 'lock')
        await act(ctx, 'unlock')
      })
    }
    deployed.part = ctx => bookAndPay(ctx, world).then(() => ctx.sleep(DAY))
    deployed.job = code(true)
    await world.run().ask.start()
    await world.sleep(2_000)
    await world.run().ask.cancel()
    await world.sleep(UNDO_MS / 2)
    deployed.job = code(false)
    await world.crash()
    await world.sleep(120_000)
    expect(await world.run().ask.status()).toMatchObject({ status: 'cancelled' })
    expect(done.filter(what => what.includes('lock'))).toEqual(['lock', 'unlock', 'undo unlock', 'undo lock'])
    expect(done.filter(what => !what.includes('lock'))).toEqual(['book', 'pay', 'undo pay', 'undo book'])
  }))

test("a bug in a workflow's clean-up does not stop a cancelled run whose steps are already being undone", () =>
  inWorld(async world => {
    const code = (error: Error) => (ctx: Ctx) =>
      bookAndPay(ctx, world).then(() => ctx.sleep(DAY).catch(() => Promise.reject(error)))
    deployed.job = code(No())
    await world.run().ask.start()
    await world.sleep(1_000)
    await world.run().ask.cancel()
    await world.sleep(UNDO_MS / 2)
    deployed.job = code(new TypeError('a bug'))
    await world.crash()
    await expect(world.run().ask.result()).rejects.toMatchObject({ code: 'cancelled' })
    expect(done).toEqual(['book', 'pay', 'undo pay', 'undo book'])
  }))

test('a failed run is stuck if new code would not have failed', () =>
  inWorld(async world => {
    deployed.job = ctx => bookAndPay(ctx, world).then(() => Promise.reject(No()))
    await world.run().ask.start()
    await world.sleep(UNDO_MS / 2)
    deployed.job = ctx => bookAndPay(ctx, world).then(() => act(ctx, 'ship'))
    await world.crash()
    expect((await world.reach(isStuck)).why).toMatch(/but this code comes to step 'ship' instead$/)
    expect(done).toEqual(['book', 'pay'])
  }))

test('a cancelled run stays stuck if new code lacks the undo that it has come to', () =>
  inWorld(async world => {
    deployed.job = ctx => bookAndPay(ctx, world).then(() => Promise.reject(new TypeError('a bug')))
    await world.run().ask.start()
    await world.reach(isStuck)
    await world.run().ask.cancel()
    await world.sleep(UNDO_MS / 2)
    deployed.job = async ctx => {
      await act(ctx, 'book')
      await ctx.step('pay', () => {})
      await act(ctx, 'ship')
    }
    await world.crash()
    expect((await world.reach(isStuck)).why).toMatch(/^the run has come to undo 'pay', but this code comes to /)
    expect(done).toEqual(['book', 'pay'])
  }))
