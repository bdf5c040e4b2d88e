// A move that waits for its actor's work is woken by the end of that work, and not only by its deadline.
import { after, behavior, type Channel, select, thread } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const worker = behavior(import.meta, {
  name: 'worker that is to move',
  state: () => ({ results: [] as unknown[] }),
  handlers: {
    pipe: (ctx, inbox: Channel<number>) => ctx.pipe(inbox.receive(), 'add'),
    add: (ctx, { value }: { value?: unknown }) => void ctx.state.results.push(value),
    receiveUnpiped(ctx, inbox: Channel<number>) {
      void inbox.receive().then(async ({ value }) => {
        await select({ later: after(5) })
        return ctx.state.results.push(value)
      })
    },
    results: ctx => ctx.state.results,
  },
})

async function beginMove(sim: Simulation, work: 'pipe' | 'receiveUnpiped') {
  const inbox = sim.channel<number>()
  const ref = await sim.spawn(worker, undefined, { on: thread(0) })
  await ref.ask[work](inbox)
  return { inbox, ref, moved: ref.with({ deadline: 120_000 }).move(thread(1)) }
}

test.for([500, 507, 514, 25_000])('a move starts at once when a piped promise resolves after %i ms', ms =>
  simulate(1, async sim => {
    const { inbox, ref, moved } = await beginMove(sim, 'pipe')
    let startedAt = NaN
    sim.on('moved', event => (startedAt = sim.now() - event.ms))
    await sim.sleep(ms)
    await inbox.send(7)
    const sentAt = sim.now()
    await moved
    expect(await ref.ask.results()).toEqual([7])
    expect(startedAt - sentAt).toBeLessThan(5)
  }),
)

test.for([500, 504, 508, 512, 516])('code that is not piped may handle the value that it receives after %i ms', ms =>
  simulate(1, async sim => {
    const { inbox, ref, moved } = await beginMove(sim, 'receiveUnpiped')
    await sim.sleep(ms)
    await inbox.send(7)
    const sentAt = sim.now()
    await moved
    expect(await ref.ask.results()).toEqual([7])
    expect(sim.now() - sentAt).toBeLessThan(500)
  }),
)

test('a waiting move fails as soon as its target is lost', () =>
  simulate(1, async sim => {
    sim.on('threadLost', () => {})
    const { inbox, moved } = await beginMove(sim, 'pipe')
    await sim.sleep(500)
    sim.loseThread(1)
    await expect(moved).rejects.toMatchObject({ why: 'gone' })
    expect(sim.now()).toBeLessThan(5_000)
    await inbox.send(7)
  }))
