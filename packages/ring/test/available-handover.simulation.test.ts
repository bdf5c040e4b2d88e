// What belongs to an available key goes with it when another node starts to serve it.
import { behavior, event } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'

const KEYS = Array.from({ length: 8 }, (_, at) => `post-${at}`)
const liked = event<string>('liked')
const post = behavior(import.meta, {
  name: 'post',
  state: () => mergeable({ likes: counter() }),
  handlers: {
    like(ctx, id: string) {
      ctx.state.likes.add(1)
      liked.emit(ctx, id)
    },
    boost(ctx, ms: number) {
      ctx.after(ms, 'like', 'once')
      ctx.every(ms, 'like', 'again')
    },
    likes: ctx => ctx.state.likes.value,
  },
})
const tally = behavior(import.meta, {
  name: 'tally',
  state: (posts: { at(key: string): never }) => ({ posts, heard: [] as string[] }),
  started(ctx) {
    for (const key of KEYS) liked.follow(ctx, ctx.state.posts.at(key), 'hear')
  },
  handlers: { hear: (ctx, id: string) => void ctx.state.heard.push(id), heard: ctx => ctx.state.heard },
})

test.for([1, 3])('a subscriber of an available() actor gets each event once while nodes join, with %d copies', copies =>
  simulateNodes(
    2,
    async cluster => {
      const open = (name: string) =>
        cluster.system(name).spawn(sharded(available(post, { durable: false, copies }), { shards: 8 }))
      const groups = [await open('a'), await open('b')]
      const a = cluster.system('a')
      await a.sleep(2_000)
      const listener = await a.spawn(tally, groups[0] as never)
      const joined = (async () => {
        for (const name of ['c', 'd']) {
          await a.sleep(500)
          await cluster.join(name)
          groups.push(await open(name))
        }
      })()
      const sent: string[] = []
      for (let round = 0; round < 45; round++) {
        const like = (key: string) =>
          groups[round % groups.length]!.at(key).ask.like(sent[sent.push(`${key} ${round}`) - 1]!)
        await Promise.all(KEYS.map(like))
        await a.sleep(round < 42 ? 50 : 1_000)
      }
      await joined
      expect((await listener.ask.heard()).toSorted()).toEqual(sent.toSorted())
    },
    { nodes: 2, steps: 1_000_000 },
  ),
)

test('the timers that handlers of an available() actor have set keep running when nodes join and leave', () =>
  simulateNodes(
    1,
    async cluster => {
      const open = (name: string) =>
        cluster.system(name).spawn(sharded(available(post, { durable: false }), { shards: 8 }))
      await open('a')
      const [group, b] = [await open('b'), cluster.system('b')]
      await b.sleep(2_000)
      await Promise.all(KEYS.map(key => group.at(key).ask.boost(20_000)))
      const checked = b.sleep(45_000)
      await cluster.join('c')
      await open('c')
      await b.sleep(3_000)
      for (const name of ['a', 'c']) await cluster.leave(name, { deadline: 5_000 })
      await checked
      expect(await Promise.all(KEYS.map(key => group.at(key).ask.likes()))).toEqual(KEYS.map(() => 3))
    },
    { nodes: 2, steps: 1_000_000 },
  ))
