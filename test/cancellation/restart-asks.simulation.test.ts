// An actor restarts while one of its goroutines asks it. The restart waits for that goroutine.
import { behavior, goroutine, type Ref, thread } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

let sim: Simulation
let events: string[]
type Owner = Ref<{ save(): void }>
const save = (owner: Owner): Promise<unknown> => owner.ask.save().catch((error: Error) => events.push(error.name))

const child = goroutine(import.meta, 'child', (_ctx, owner: Owner) => save(owner))
const PLACES = ['body', 'shield', 'cleanup', 'child'] as const
type Place = (typeof PLACES)[number]

const saver = goroutine(import.meta, 'saver', async (ctx, owner: Owner, place: Place) => {
  await ctx.sleep(200)
  if (place === 'body') await save(owner)
  else if (place === 'shield') await ctx.shield(() => save(owner))
  else if (place === 'child') await ctx.goAll([child(owner)])
  else await ctx.sleep(60_000).catch(() => ctx.shield(() => save(owner)))
})

const store = behavior(import.meta, {
  name: 'store',
  state: () => ({}),
  handlers: {
    save: () => void events.push('saved'),
    async crash(ctx, kind: 'job' | 'service', place: Place): Promise<void> {
      ctx.go(saver(ctx.self as never, place), { localName: 'saver', kind })
      await sim.sleep(500)
      throw new Error('on purpose')
    },
  },
  supervision: { onFault: 'restart' },
})

test.for(PLACES.flatMap(place => [[place, 'job'] as const, [place, 'service'] as const]))(
  'a restart rejects the ask in the %s of a %s with ActorStopped, and answers other callers at once',
  ([place, kind]) =>
    simulate(1, async simulation => {
      ;[sim, events] = [simulation, []]
      sim.on('fault', () => {})
      const ref = await sim.spawn(store, undefined, { on: thread(1) })
      ref.tell.crash(kind, place)
      await ref.with({ deadline: 1_000 }).ask.save()
      await sim.sleep(6_000)
      expect(events).toEqual(['ActorStopped', 'saved'])
    }),
)
