// Each kind of subscriber hears each event of an available key once, while the node that serves the key changes.
import { behavior, event, type Ref } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { door, gateway } from '@troupe/actors/http'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { available, type AvailableOptions, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { user } from './room.ts'
import { Web } from './web.ts'

const KEYS = ['k0', 'k1', 'k2', 'k3', 'k4', 'k5']
const [liked, unused] = [event<string>('liked'), event<string>('unused')]
const post = behavior(import.meta, {
  name: 'post',
  state: () => mergeable({ likes: counter() }),
  handlers: {
    enter: () => {},
    likes: ctx => ctx.state.likes.value,
    like(ctx, n: string): void {
      ctx.state.likes.add(1)
      liked.emit(ctx, n)
    },
  },
  options: { enter: { readonly: true }, likes: { readonly: true } },
})
const tally = behavior(import.meta, {
  name: 'tally',
  state: () => [] as string[],
  handlers: {
    follow(ctx, of: Ref<typeof post>, earlierSubscriptions: number): void {
      for (let n = 0; n < earlierSubscriptions; n++) unused.follow(ctx, of, 'hear')
      liked.follow(ctx, of, 'hear')
    },
    hear: (ctx, n: string): void => void ctx.state.push(n),
    heard: ctx => ctx.state,
  },
})

interface Case {
  readonly change: 'join' | 'leave'
  readonly copies: NonNullable<AvailableOptions['copies']>
  readonly seed: number
  readonly hasSharedSubscription?: true
}
async function expectAllEvents(cluster: SimulatedNodes, { change, copies, hasSharedSubscription }: Case) {
  const open = (name: string) =>
    cluster.system(name).spawn(sharded(available(post, { durable: false, copies }), { shards: 6 }))
  const groups = new Map(await Promise.all(cluster.names.map(async name => [name, await open(name)] as const)))
  const [a, posts] = [cluster.system('a'), groups.get('a')!]
  await a.sleep(2_000)

  const heard: Record<string, string[]> = {}
  const doors = { posts: door(posts, { events: { liked }, reads: ['likes'], enter: 'enter', allow: user }) }
  const page = client(gateway(a, doors, { identify: () => user('ann') }))
  const shown = new Map<string, number>()
  const stops = KEYS.flatMap(key => {
    const [ofProgram, ofPage] = [(heard[`program ${key}`] = [] as string[]), (heard[`page ${key}`] = [] as string[])]
    return [
      liked.on(a, posts.at(key), n => ofProgram.push(n)),
      page.posts.at(key).on('liked', n => ofPage.push(n), { missed: () => ofPage.push('missed') }),
      page.posts.at(key).live('likes', likes => shown.set(key, likes)),
    ]
  })
  const actors = await Promise.all(KEYS.map(() => a.spawn(tally)))
  for (const [at, key] of KEYS.entries()) await actors[at]!.ask.follow(posts.at(key), hasSharedSubscription ? 1_000 : 0)
  await a.sleep(1_000)

  let isChanging = true
  const changed = (async () => {
    for (const name of change === 'join' ? ['x', 'y'] : ['b', 'c']) {
      await a.sleep(500)
      if (change === 'join') groups.set(name, await cluster.join(name).then(() => open(name)))
      else await (groups.delete(name), a.sleep(200).then(() => cluster.leave(name)))
    }
    await a.sleep(2_500)
    isChanging = false
  })()
  const sent: string[] = []
  for (let n = 0; isChanging; n++) {
    const group = [...groups.values()][n % groups.size]!
    await Promise.all(KEYS.map(key => group.at(key).ask.like(`${n}`)))
    sent.push(`${n}`)
    await a.sleep(hasSharedSubscription ? 1_000 : 40)
  }
  await changed
  await a.sleep(3_000)
  for (const stop of stops) stop()
  for (const [at, key] of KEYS.entries()) heard[`actor ${key}`] = await actors[at]!.ask.heard()
  // Two copies serve a key for a moment, and their events have no order.
  for (const [who, events] of Object.entries(heard)) expect(events.toSorted(), who).toEqual(sent.toSorted())
  expect(KEYS.map(key => shown.get(key))).toEqual(KEYS.map(() => sent.length))
}

const CASES = [1, 2, 3].flatMap(seed =>
  (['join', 'leave'] as const).flatMap(change =>
    ([1, 3, 'all'] as const).map((copies): Case => ({ change, copies, seed })),
  ),
)

async function expectNoLoss(one: Case): Promise<void> {
  let web: Web | undefined
  const run = (cluster: SimulatedNodes): Promise<void> => {
    web = new Web(cluster.system('a'))
    return expectAllEvents(cluster, one)
  }
  await simulateNodes(one.seed, run, { nodes: 4, threads: 1, steps: 5_000_000 }).finally(() => web?.restoreGlobals())
}

test.for(CASES)(
  'no subscriber of an available actor misses an event at a $change, with $copies copies (seed $seed)',
  expectNoLoss,
)
test.for(['join', 'leave'] as const)(
  'a subscriber of an available actor with over 1,000 subscribers misses no event at a %s',
  change => expectNoLoss({ change, copies: 3, seed: 1, hasSharedSubscription: true }),
)

test('a subscriber misses no event of an available() actor if its old node is killed while a new one takes over', () =>
  simulateNodes(
    1,
    async cluster => {
      const open = (name: string) =>
        cluster.system(name).spawn(sharded(available(post, { durable: false }), { shards: 6 }))
      const [posts] = await Promise.all(cluster.names.map(open))
      const [a, key, heard] = [cluster.system('a'), posts!.at('k0'), [] as string[]] // node d serves it, and then x
      await a.sleep(2_000)
      liked.on(a, key, n => heard.push(n))
      await key.ask.like('before')
      await cluster.join('x')
      await open('x')
      await a.sleep(500)
      await key.ask.like('after')
      await a.sleep(50)
      expect(heard).toEqual(['before'])
      cluster.kill('d')
      await a.sleep(6_000)
      expect(heard).toEqual(['before', 'after'])
    },
    { nodes: 4, threads: 1, steps: 1_000_000 },
  ))
