import { expect, test } from 'vitest'
import { scopeOwner } from '../src/core/turns/scope-owner.ts'
import { behavior, goroutine, type Receiver, type Ref, select, type Sender } from '../src/index.ts'
import { simulate } from '../src/testing/index.ts'
import type { Core } from '../src/core/thread/core.ts'
import { describeWaiting, listWaiting } from '../src/core/thread/waiting.ts'

const desk = behavior(import.meta, {
  name: 'desk',
  state: (bell: Receiver<null>) => ({ bell }),
  handlers: { serve: ctx => ctx.state.bell.receive(), greet: () => 'hello' },
})
const guest = goroutine(import.meta, 'guest', async (_ctx, at: Ref<typeof desk>, wish: 'serve' | 'greet') => {
  await at.ask[wish]()
})
const porter = goroutine(import.meta, 'porter', async (_ctx, to: Sender<null>) => await to.send(null))
const guard = goroutine(import.meta, 'guard', async (_ctx, bell: Receiver<null>) => {
  await select({ bell: bell.receiving() })
})
const sleeper = goroutine(import.meta, 'sleeper', async ctx => await ctx.sleep(1_000))

test('the records of the core alone show who waits for what, and equal waits share a line', async () => {
  const lines = await simulate(
    1,
    async sim => {
      const [bell, lift] = [sim.channel<null>(), sim.channel<null>()]
      const at = await sim.spawn(desk, bell)
      for (const call of [guest(at, 'serve'), guest(at, 'greet'), porter(lift), porter(lift), guard(bell), sleeper()]) {
        sim.go(call)
        await sim.sleep(10)
      }
      const core = (sim as unknown as { [scopeOwner](): Core })[scopeOwner]()
      const nameOf = ({ protocol }: { protocol: { name: string } }): string => protocol.name
      return describeWaiting(listWaiting(core, nameOf), nameOf)
    },
    { threads: 0 },
  )
  expect(lines).toEqual([
    'desk, in serve, for a value from a channel',
    'goroutine guest for the reply of desk to serve',
    'goroutine guest for the reply of desk to greet',
    '2 × goroutine porter for room in a channel',
    'goroutine guard for a select',
    'goroutine sleeper for the end of a sleep',
  ])
})
