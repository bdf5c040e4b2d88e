// An ask without a deadline ends, although a node dies that was passing it on to an actor that has moved.
import { behavior, node, NodeLost, type Ref } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  handlers: { add: (ctx, _ballast?: string) => ++ctx.state.count },
})
const holder = behavior(import.meta, {
  name: 'holder',
  state: (ref: Ref<typeof counter>) => ({ ref }),
  handlers: { get: ctx => ctx.state.ref },
})

test.for([1, 2])('an ask fails if it is lost between two other nodes, seed %i', async seed => {
  await simulateNodes(
    seed,
    async cluster => {
      await cluster.join('d')
      for (const name of cluster.names) cluster.system(name).on('log', () => {})
      const [a, b, c] = [cluster.system('a'), cluster.system('b'), cluster.system('c')]
      await a.sleep(200)
      const ref = await b.spawn(counter, undefined, { on: node('b') })
      await ref.move(node('c'))
      await b.spawn(holder, ref, { name: 'holder' })
      // A name would tell the caller where the actor is.
      const far = await (await a.lookup(holder, 'holder'))!.ask.get()
      const near = await (await c.lookup(holder, 'holder'))!.ask.get()
      // The caller sends by way of b, where the actor was spawned, and b hears of the second move only from c.
      await a.sleep(200)
      cluster.cut('d', 'b')
      await near.move(node('d'))
      cluster.cut('c', 'd')
      let outcome: unknown = 'open'
      far
        .with({ deadline: Infinity })
        .ask.add()
        .then(
          count => (outcome = count),
          (error: unknown) => (outcome = error),
        )
      await a.sleep(500)
      // A frame that c has not acknowledged would come back to b.
      const bystander = await b.spawn(counter, undefined, { on: node('c') })
      for (let n = 0; n < 5; n++) await bystander.ask.add('x'.repeat(500_000))
      await a.sleep(500)
      cluster.kill('c')
      cluster.mend('d', 'b')
      await a.sleep(15_000)
      expect(outcome).toBeInstanceOf(NodeLost)
      expect(await far.ask.add()).toBe(1)
    },
    { threads: 1 },
  )
})
