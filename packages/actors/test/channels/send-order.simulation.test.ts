// The values of an actor that moves between its sends arrive in order, although no send waits for the channel's home.
import { after, behavior, goroutine, node, select, type Sender } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const SENDS = {
  trySend: (to: Sender<number>, n: number) => to.trySend(n),
  send: (to: Sender<number>, n: number) => to.send(n),
  select: (to: Sender<number>, n: number) => select({ sent: to.sending(n) }),
}
const producer = behavior(import.meta, {
  name: 'producer',
  state: () => ({}),
  handlers: {
    put: async (_ctx, how: keyof typeof SENDS, to: Sender<number>, n: number) => void (await SENDS[how](to, n)),
  },
})
const holder = behavior(import.meta, {
  name: 'holder',
  state: (sender: Sender<number>) => sender,
  handlers: { sender: ctx => ctx.state },
})

test.each(Object.keys(SENDS) as (keyof typeof SENDS)[])('a move waits for the value of %s', how =>
  simulateNodes(1, async cluster => {
    const [a, c] = [cluster.system('a'), cluster.system('c')]
    const ref = await c.spawn(producer, undefined, { on: node('b', 1) })
    const numbers = a.channel<number>({ capacity: 8, ...(how !== 'trySend' && { overflow: 'dropNewest' }) })
    await a.spawn(holder, numbers.sender, { name: 'holder', on: node('c', 1) })
    const to = await (await c.lookup(holder, 'holder'))!.ask.sender()
    await ref.ask.put(how, to, 1)
    await a.sleep(500)
    cluster.cut('b', 'a')
    await ref.ask.put(how, to, 2)
    const sent = ref.move(node('c', 1)).then(() => ref.ask.put(how, to, 3))
    await a.sleep(400)
    cluster.mend('b', 'a')
    await sent
    for (const value of [1, 2, 3]) expect(await numbers.receive()).toMatchObject({ value })
  }),
)

test('a silent home delays a move only briefly', () =>
  simulateNodes(1, async cluster => {
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    const numbers = a.channel<number>({ capacity: 8 })
    await a.spawn(holder, numbers.sender, { name: 'holder', on: node('b', 1) })
    const to = await (await b.lookup(holder, 'holder'))!.ask.sender()
    const ref = await b.spawn(producer, undefined, { on: node('b', 1) })
    const unblock = cluster.block('a', 0)
    await ref.ask.put('trySend', to, 1)
    await ref.move(node('b', 0))
    unblock()
    expect(await numbers.receive()).toMatchObject({ value: 1 })
  }))

test('a silent home costs no actor its state in a short leave, however many have sent to it', () =>
  simulateNodes(1, async cluster => {
    const [a, b] = [cluster.system('a'), cluster.system('b')]
    for (let n = 0; n < 400; n++) {
      const numbers = a.channel<number>({ capacity: 8 })
      await (await a.spawn(producer, undefined, { on: node('b', 1) })).ask.put('send', numbers.sender, n)
    }
    const unblock = cluster.block('a', 0)
    const { left } = await b.leave({ deadline: 1_500 })
    unblock()
    expect(left).toEqual([])
  }))

let onStopping = (): void => {}
const lingerer = behavior(import.meta, {
  name: 'lingerer',
  state: (to: Sender<number>) => to,
  started: (ctx, why) => void (why === 'moved' && ctx.state.send(2)),
  async stopping(ctx, why) {
    if (why !== 'moved') return
    await select({ done: after(6_000) })
    onStopping()
    await ctx.state.send(1)
  },
  handlers: {},
})

test('a leave waits for the value of a slow stopping hook', () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const numbers = a.channel<number>({ capacity: 8, overflow: 'dropNewest' })
    await a.spawn(lingerer, numbers.sender, { on: node('b', 1) })
    await a.drain()
    onStopping = () => {
      cluster.cut('b', 'a')
      void a.sleep(400).then(() => cluster.mend('b', 'a'))
    }
    await cluster.system('b').leave()
    for (const value of [1, 2]) expect(await numbers.receive()).toMatchObject({ value })
  }))

let next = 0
let onEnd = (): void => {}
const counting = goroutine(import.meta, 'counting', async (ctx, to: Sender<number>) => {
  while (!ctx.signal.aborted) await to.send(next++).then(() => ctx.sleep(10))
  onEnd()
  await to.send(next++)
})
const counter = behavior(import.meta, {
  name: 'counter',
  state: (to: Sender<number>) => to,
  started: ctx => void ctx.go(counting(ctx.state), { localName: 'count', kind: 'service' }),
  handlers: {},
})

test("a goroutine's successor does not overtake its values", () =>
  simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    const numbers = a.channel<number>({ capacity: 100, overflow: 'dropNewest' })
    const ref = await a.spawn(counter, numbers.sender, { on: node('b', 1) })
    const ended = new Promise<void>(resolve => (onEnd = () => resolve(cluster.cut('b', 'a'))))
    await Promise.all([ref.move(node('c', 1)), ended])
    onEnd = () => {}
    await a.sleep(400)
    cluster.mend('b', 'a')
    for (let value = 0; value < 30; value++) expect(await numbers.receive()).toMatchObject({ value })
  }))
