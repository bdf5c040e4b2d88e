// An object without a prototype arrives without one on each thread and node. A replicated log gives it one.
import { behavior, type Context, node, thread } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { expect, test } from 'vitest'

const isBare = (value: object): boolean => !('constructor' in value)
const groups = (): object => Object.groupBy(['__proto__', 'pear'], word => word)

const echo: any = behavior(import.meta, {
  name: 'echo',
  state: (init: object) => ({ seen: [isBare(init)] }),
  handlers: {
    echo: (ctx, value: object) => (ctx.state.seen.push(isBare(value)), value),
    later: (ctx: Context) => void (ctx as any).after(1, 'echo', groups()),
    seen: ctx => ctx.state.seen,
  },
})

async function expectKept(ref: any): Promise<void> {
  for (const value of [groups(), Object.create(null), {}]) {
    const reply = await ref.ask.echo(value)
    expect([isBare(reply), Object.entries(reply)]).toEqual([isBare(value), Object.entries(value)])
  }
  expect(await ref.ask.seen()).toEqual([true, true, true, false])
}

test.for([0, 1])('objects without a prototype stay so in an init, an argument and a reply on thread %i', at =>
  simulate(1, async sim => expectKept(await sim.spawn(echo, groups() as never, { on: thread(at) })), { threads: 2 }),
)

test('objects without a prototype stay so in an init, an argument and a reply on another node', () =>
  simulateNodes(
    1,
    async cluster => expectKept(await cluster.system('a').spawn(echo, groups() as never, { on: node('b') })),
    { nodes: 2 },
  ))

test('in a replicated actor, objects without a prototype get one in the init, in arguments and in timers', () =>
  simulate(1, async sim => {
    const ref: any = await sim.spawn(replicated(echo, { name: 'echo', replicas: 1, durable: false }), groups())
    await ref.ask.echo(groups())
    await ref.ask.later()
    await sim.sleep(1_000)
    expect(await ref.ask.seen()).toEqual([false, false, false])
  }))
