// A `readonly` call creates no replicated key, and never takes a key that exists for a new one.
import { behavior, type Keyed, Refusal } from '@troupe/actors'
import { keysOf } from '@troupe/actors/persistent'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { replicas, replicated, stale } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const page = behavior(import.meta, {
  name: 'unknown page',
  state: (views: number) => ({ views, title: '' }),
  started: ctx => void (ctx.state.title = `page ${ctx.key}`),
  handlers: {
    view: ctx => ++ctx.state.views,
    views: (ctx, more: number = 0) => ctx.state.views + more,
    inspect: ctx => ctx.state.title,
    refuse(): void {
      throw new Refusal('private', undefined)
    },
  },
  options: { views: { readonly: true }, inspect: { readonly: true }, refuse: { readonly: true } },
})
const keysIn = async (pages: Keyed<typeof page>): Promise<string[]> =>
  (await Array.fromAsync(keysOf(pages))).map(({ key }) => key)

test('readonly calls of an unknown key answer from an initial state, and only a write creates the key', () =>
  simulate(3, async system => {
    const pages = await system.spawn(sharded(replicated(page, { durable: false }), { init: 10, shards: 4 }))
    const home = pages.at('home')
    home.tell.views()
    expect(await Promise.all([home.ask.views(5), home.ask.inspect(), stale(home).views()])).toEqual([
      15,
      'page home',
      { value: 10, age: 0 },
    ])
    await expect(home.ask.refuse()).rejects.toMatchObject({ code: 'private' })
    expect(await keysIn(pages)).toEqual([])

    const before = home.ask.views()
    home.tell.view()
    expect(await Promise.all([before, home.ask.views()])).toEqual([10, 11])
    expect(await keysIn(pages)).toEqual(['home'])
    expect(await replicas(pages.at('about')).inspect()).toHaveProperty('voters')
  }))

test('a readonly call to a replicated key sees a write made through another node, also after any node is lost', () =>
  simulateNodes(
    3,
    async cluster => {
      const group = sharded(replicated(page, { durable: false }), { init: 0, shards: 4 })
      const [a, b, c] = await Promise.all(['a', 'b', 'c'].map(name => cluster.system(name).spawn(group)))
      const keys = ['1', '2', '3', '4']
      const read = (pages = b!): Promise<number[]> =>
        Promise.all(keys.map(key => pages.at(key).with({ deadline: 60_000 }).ask.views()))
      expect(await read()).toEqual([0, 0, 0, 0])
      for (const key of keys) await a!.at(key).ask.view()
      expect(await read()).toEqual([1, 1, 1, 1])
      cluster.kill('a')
      expect(await read(c)).toEqual([1, 1, 1, 1])
      expect(await c!.at('new').with({ deadline: 60_000 }).ask.views()).toBe(0)
    },
    { steps: 500_000 },
  ))
