// What outlasts a flood: the state of an actor that meets a refusal, and a lock that is held.
import { behavior, type Ref } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { computer, locker, waiter, WORK_MS } from './actors.ts'
import { offer } from './load.ts'
import { OPTIONS } from './simulated.ts'

/** Three times what one `waiter`, or a thread of `computer`s, can do in a ms. */
const RATE = 3 / WORK_MS
type Busy = Ref<typeof waiter>

export const customer = behavior(import.meta, {
  name: 'customer',
  state: () => ({ visits: 0 }),
  handlers: {
    visit: ctx => ++ctx.state.visits,
    'a told handler': (_, busy: Busy): Promise<void> => busy.ask.work(),
    'a timer'(ctx, busy: Busy): void {
      ctx.after(1, 'a told handler', busy)
    },
    'a pipe'(ctx, busy: Busy): void {
      ctx.pipe(busy.ask.work(), 'served')
    },
    'an error that wraps it': (_, busy: Busy): Promise<void> =>
      busy.ask.work().catch(cause => Promise.reject(new Error('no luck', { cause }))),
    'Promise.any': (_, busy: Busy): Promise<void> => Promise.any([busy].map(one => one.ask.work())),
    served(_ctx, _result: void): void {},
  },
  supervision: { onFault: 'restart' },
})

test.for(['a told handler', 'a timer', 'a pipe', 'an error that wraps it', 'Promise.any'] as const)(
  'a refusal restarts no actor in %s, though an expiry does',
  way =>
    simulate(
      1,
      async sim => {
        const faults = new Map<string, string>()
        sim.on('fault', ({ actor, error, decision }) => {
          const { code, cause, errors } = error as {
            code?: string
            cause?: { code: string }
            errors?: { code: string }[]
          }
          faults.set(actor, `${code ?? (cause ?? errors![0]!).code}: ${decision}`)
        })
        const busy = await sim.spawn(waiter)
        const customers = await Promise.all(Array.from({ length: RATE * 5_000 }, () => sim.spawn(customer)))
        await Promise.all(customers.map(one => one.ask.visit()))
        for (const one of customers) await sim.sleep(1 / RATE).then(() => one.tell[way](busy))
        await sim.sleep(6_000)
        const fates = customers.map(async one => `${faults.get(one.id) ?? 'served'}, visit ${await one.ask.visit()}`)
        expect(new Set(await Promise.all(fates))).toEqual(
          new Set(['served, visit 2', 'mailbox-full: resume, visit 2', 'expired: restart, visit 1']),
        )
      },
      OPTIONS,
    ),
)

test.for([
  ['the default lease', 'its thread', {}],
  ['a lease that is shorter than the wait of asks', 'another lock of its server', { lease: 2_000 }],
] as const)('a lock with %s is renewed in a flood of %s', ([, target, options]) =>
  simulate(
    1,
    async sim => {
      const locks = await sim.on('fault', () => {}).spawn(lockServer)
      const keys = await (target === 'its thread'
        ? sim.spawn(sharded(computer))
        : sim.spawn(sharded(locker, { init: locks })))
      const held = await mutex(locks, 'held').acquire(options)
      let next = 0
      const call = () => keys.at(`${next++}`).ask.work().catch(({ code }) => code as string) // prettier-ignore
      expect(await Promise.all(await offer(sim, RATE, 15_000, call))).toContain('mailbox-full')
      expect(held.signal.aborted).toBe(false)
      await held.release()
    },
    { ...OPTIONS, blockedAfter: 0, endBlockedAfter: 0 },
  ),
)
