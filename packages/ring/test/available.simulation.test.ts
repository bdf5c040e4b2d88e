// available() on simulated nodes that lose sight of each other: both sides answer, and show the same afterwards.
import { expect, test } from 'vitest'
import type { Keyed, Ref, TroupeError } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { available, Behind, ownersOf, session, sharded, stated, TooFewCopies } from '@troupe/ring'
import { post } from './fixtures/posts.ts'

type Post = typeof post
const options = { durable: false } as const
const simulated = { nodes: 3, threads: 1, steps: 2_000_000, askDeadline: 5_000, latency: 4 }

function split(cluster: SimulatedNodes, away: string): void {
  for (const name of cluster.names.filter(name => name !== away)) {
    cluster.cut(name, away)
    cluster.cut(away, name)
  }
}
function heal(cluster: SimulatedNodes, away: string): void {
  for (const name of cluster.names.filter(name => name !== away)) {
    cluster.mend(name, away)
    cluster.mend(away, name)
  }
}
const onEach = async <T>(cluster: SimulatedNodes, open: (name: string) => Promise<T>): Promise<Record<string, T>> =>
  Object.fromEntries(await Promise.all(cluster.names.map(async name => [name, await open(name)] as const)))

test('both sides of a split network answer, and have all of it once it heals', async () => {
  for (const seed of [1, 2, 3])
    await simulateNodes(
      seed,
      async cluster => {
        const posts = await onEach(cluster, name =>
          cluster.system(name).spawn(sharded(available(post, options), { shards: 4 })),
        )
        const time = cluster.system('a')
        const keys = ['p1', 'p2', 'p3', 'p4', 'p5']
        for (const key of keys) await posts['a']!.at(key).ask.like('ann')
        await time.sleep(500) // so that all have it
        split(cluster, 'c')
        await time.sleep(1_000)
        for (const key of keys) {
          const [left, right] = [posts['a']!.at(key), posts['c']!.at(key)]
          for (let n = 0; n < 3; n++) await left.ask.view()
          for (let n = 0; n < 4; n++) await right.ask.view()
          await right.ask.unlike('ann')
          await left.ask.like('bob')
          expect(await left.ask.read()).toEqual({ views: 3, likedBy: ['ann', 'bob'], title: '' })
          expect(await right.ask.read()).toEqual({ views: 4, likedBy: [], title: '' })
          expect((await stated(right).view()).copies).toBe(1)
          expect((await stated(left).view()).copies).toBe(2)
        }
        heal(cluster, 'c')
        await time.sleep(3_000)
        for (const key of keys)
          for (const name of cluster.names)
            expect(await posts[name]!.at(key).ask.read()).toEqual({ views: 9, likedBy: ['bob'], title: '' })
        for (const { behind } of await ownersOf(posts['a']!).inspect()) expect(behind).toBe(0)
      },
      simulated,
    )
})

test('nothing that is answered is lost by a node that the others declare down, once it is back with its data', async () => {
  // in memory: what the others have stays, and the node takes it in when it comes again
  await simulateNodes(
    7,
    async cluster => {
      const open = (name: string): Promise<Ref<Post>> => cluster.system(name).spawn(available(post, options))
      const posts = await onEach(cluster, open)
      for (let n = 0; n < 20; n++) await posts['abc'[n % 3]!]!.ask.view()
      cluster.kill('b')
      expect(await posts['a']!.ask.view()).toBe(21)
      await cluster.join('b')
      const again = await open('b')
      expect(await again.ask.view()).toBe(22)
      expect(await posts['c']!.ask.view()).toBe(23)
    },
    simulated,
  )
})

test.each(['is declared down', 'closes'])('a node that %s gives the others what only it has', async how => {
  for (const seed of [1, 2])
    await simulateNodes(
      seed,
      async cluster => {
        const posts = await onEach(cluster, name =>
          cluster.system(name).spawn(sharded(available(post, options), { shards: 4 })),
        )
        const keys = Array.from({ length: 8 }, (_, n) => `p${n}`)
        const time = cluster.system('a')
        split(cluster, 'c')
        await time.sleep(1_400) // between two beats
        const views = keys.map(key => stated(posts['c']!.at(key)).view())
        expect(new Set((await Promise.all(views)).map(({ copies }) => copies))).toEqual(new Set([1]))
        if (how === 'closes') {
          heal(cluster, 'c')
          await time.sleep(40) // they are in reach, and have not said what they lack
          await cluster.system('c').close()
        } else await cluster.expel('c')
        for (const key of keys) expect(await posts['b']!.at(key).ask.read()).toMatchObject({ views: 1 })
      },
      simulated,
    )
})

test('a call that may be made again does not wait for a node that is out of reach', async () => {
  await simulateNodes(
    3,
    async cluster => {
      const posts = await onEach<Keyed<Post>>(cluster, name =>
        cluster.system(name).spawn(sharded(available(post, options))),
      )
      const keys = Array.from({ length: 20 }, (_, n) => `p${n}`)
      await Promise.all(keys.map(key => posts['c']!.at(key).ask.like('ann')))
      split(cluster, 'c')
      const answers = await Promise.all(keys.map(key => posts['c']!.at(key).ask.like('bob')))
      expect(new Set(answers)).toEqual(new Set([true]))
    },
    simulated,
  )
})

test('a call that may be made again goes on to the next node when its own closes', async () => {
  for (const seed of [1, 2, 3, 4, 5])
    await simulateNodes(
      seed,
      async cluster => {
        const posts = await onEach<Keyed<Post>>(cluster, name =>
          cluster.system(name).spawn(sharded(available(post, options), { shards: 8 })),
        )
        const keys = Array.from({ length: 12 }, (_, n) => `p${n}`)
        const like = (who: string) => Promise.all(keys.map(key => posts['a']!.at(key).ask.like(who)))
        await like('ann')
        const closed = cluster
          .system('c')
          .close()
          .then(() => cluster.kill('c'))
        for (let round = 0; round < 5; round++) await like(`fan ${round}`)
        await closed
        await cluster.system('a').sleep(2_000)
        for (const key of keys) expect((await posts['b']!.at(key).ask.read()).likedBy).toHaveLength(6)
      },
      simulated,
    )
})

test('with read: 2 a call sees what was answered before it, at whatever node', async () => {
  await simulateNodes(
    5,
    async cluster => {
      const open = (name: string): Promise<Ref<Post>> =>
        cluster.system(name).spawn(available(post, { ...options, copies: 'all', read: 2 }))
      const posts = await onEach(cluster, open)
      for (let n = 1; n <= 30; n++) {
        await posts['abc'[n % 3]!]!.ask.view()
        const all = cluster.names.map(async name => (await posts[name]!.ask.read()).views)
        expect(await Promise.all(all)).toEqual([n, n, n])
      }
    },
    simulated,
  )
})

test('others keep so much for a node that is gone, and no more', async () => {
  await simulateNodes(
    6,
    async cluster => {
      const open = (name: string): Promise<Ref<Post>> =>
        cluster.system(name).spawn(available(post, { ...options, copies: 2, standIn: 5_000 }))
      const posts = await onEach(cluster, open)
      const [first, second] = await ownersOf(posts['a']!)
        .inspect()
        .then(all => all.filter(({ shards }) => shards > 0).map(({ node }) => node))
      cluster.kill(second!)
      await cluster.system('a').sleep(1_000)
      const copies: number[] = []
      for (let n = 0; n < 100; n++) copies.push((await stated(posts[first!]!).view()).copies)
      expect(copies[0]).toBe(2)
      expect(copies.at(-1)).toBe(1)
      expect((await posts[first!]!.ask.read()).views).toBe(100)
    },
    simulated,
  )
})

test('a side with fewer nodes than wanted refuses changes, and answers what only reads; a session is never shown less', async () => {
  await simulateNodes(
    4,
    async cluster => {
      const open = (name: string): Promise<Ref<Post>> =>
        cluster.system(name).spawn(available(post, { ...options, least: 2 }))
      const posts = await onEach(cluster, open)
      const time = cluster.system('a')
      split(cluster, 'c')
      await time.sleep(1_000)
      const error = (await posts['c']!.ask.view().catch((error: unknown) => error)) as TroupeError
      expect(TooFewCopies.is(error) && error.ran).toBe('no')
      expect((await posts['c']!.ask.read()).views).toBe(0)
      const own = session(posts['a']!)
      expect(await own.ask.view()).toBe(1)
      expect(await session(posts['b']!, own.seen).ask.read()).toMatchObject({ views: 1 })
      const behind = (await session(posts['c']!, own.seen)
        .ask.read()
        .catch((error: unknown) => error)) as TroupeError
      expect(Behind.is(behind) && behind.data).toEqual({ lost: false })
      heal(cluster, 'c')
      await time.sleep(3_000)
      expect(await session(posts['c']!, own.seen).ask.read()).toMatchObject({ views: 1 })
    },
    simulated,
  )
})
