// `checkHost` must reject hosts that are faulty on purpose, and say what they have done.
import { after, behavior, type Ref, Refusal, select } from '@troupe/actors'
import { findOrSpawn, keyed, remainingTime, sites } from '@troupe/actors/hosting'
import { checkHost } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { perKey } from '../fixtures/per-key.ts'

type Open = Parameters<typeof checkHost>[1]
type Flaw = 'repeats' | 'delays' | 'denies' | 'refuses' | 'drops'
type Actor = Ref<Record<string, (...args: unknown[]) => unknown>>

/** The behavior that the check has passed. */
let recorder: Parameters<Open>[1]
/** Passes calls on to a sharded group, with the flaw that its own group is named after. */
const faultyProxy = behavior(import.meta, {
  name: 'faulty proxy',
  state: (flaw: string) => ({ flaw: flaw as Flaw }),
  handlers: {
    async route(ctx, key: string, method: string, ...args: unknown[]) {
      const actor = ctx.group(recorder).at(key) as Actor
      const flaw = method === 'record' ? ctx.state.flaw : undefined
      const [isLeaving, isTell] = [sites(ctx).some(({ state }) => state === 'leaving'), remainingTime(ctx) === Infinity]
      if (flaw === 'delays') await select({ paused: after(ctx.random() * 20) })
      if (flaw === 'repeats' || (flaw === 'denies' && !isTell)) actor.tell[method]!(...args)
      if (!isTell && (flaw === 'denies' || (flaw === 'refuses' && isLeaving)))
        throw new Refusal('try-again', undefined, { ran: 'no' })
      if (!(flaw === 'drops' && isTell && isLeaving)) ctx.forward(actor, method, ...args)
    },
  },
  options: { route: { interleave: true } },
})
const faulty =
  (flaw: Flaw): Open =>
  async (system, b) => {
    recorder = b
    await system.spawn(sharded(b, { shards: 4 }))
    return keyed(system, b, faultyProxy, flaw)
  }
const oneActor: Open = (system, b) =>
  findOrSpawn(
    () => system.lookup(b, 'one'),
    () => system.spawn(b, undefined, { name: 'one' }),
  )

test.for<[string, Open, RegExp]>([
  [
    'the example of 0.8.0',
    (system, b) => system.spawn(perKey(b, 'keys')),
    /does not recover: .* a (leaves|is killed)\./s,
  ],
  [
    'an actor that nobody replaces',
    oneActor,
    /does not recover: after 60 s, an ask from node \w to '\w+' .* is killed\./s,
  ],
  [
    'a proxy that sends twice',
    faulty('repeats'),
    /runs a call twice: (ask|tell) \d+ \(from node \w to '\w+', as d joins\)/,
  ],
  ['a proxy that pauses', faulty('delays'), /breaks a sender's order: \w+ \d+ \(.*\) ran before \w+ \d+/],
  ['a proxy that denies a run', faulty('denies'), /says ran: 'no' of a call that ran: ask \d+ .* try-again/],
  [
    'a proxy that refuses in a leave',
    faulty('refuses'),
    /fails a call although no node was lost: ask .* leaves\) failed/,
  ],
  [
    'a proxy that drops tells in a leave',
    faulty('drops'),
    /loses a call although no node was lost: .* tell .* leaves\)/,
  ],
])('checkHost fails for a faulty host: %s', async ([, open, what]) => {
  const error = await checkHost(2, open).catch((thrown: Error) => thrown)
  expect(error).toMatchObject({ name: 'SimulationFailed', seed: 2 })
  expect(error!.message).toMatch(what)
  expect(error!.message).toContain('checkHost(2, …)')
})
