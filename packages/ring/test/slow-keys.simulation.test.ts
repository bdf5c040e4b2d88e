// One slow key holds up neither its shard's move nor its other keys, and a leave reports each state that is lost.
import { after, behavior, type Ref, select } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const SLOW_MS = 20_000
const sleep = (ms: number): Promise<unknown> => select({ done: after(ms) })
const session = behavior(import.meta, {
  name: 'session',
  state: () => ({ notes: [] as number[], stopsSlowly: false }),
  checkpoint: 'turn',
  stopping: async (ctx, why) => void (ctx.state.stopsSlowly && why !== 'moved' && (await sleep(SLOW_MS))),
  handlers: {
    note(ctx, note: number) {
      ctx.state.notes.push(note)
      ctx.state.stopsSlowly = false
    },
    notes: ctx => ctx.state.notes,
    node: ctx => environmentOf(ctx).node,
    work: async (_, ms: number) => void (await sleep(ms)),
    workLater: ctx => void ctx.after(1, 'work', SLOW_MS),
    stopSlowly: ctx => void (ctx.state.stopsSlowly = true),
  },
  options: { work: { deadline: Infinity } },
})
const KEYS = Array.from({ length: 30 }, (_, at) => `user-${at}`)
const patient = { deadline: 3 * SLOW_MS }

/** The ways to make a key slow. Each returns the promise of the key's stop, if it stops the key. */
const TROUBLES: Record<string, (key: Ref<typeof session>) => Promise<void> | void> = {
  'works off its mailbox before it stops'(key) {
    key.tell.work(SLOW_MS)
    return key.with(patient).stop({ drain: true })
  },
  'is stopped, and has a slow stopping hook'(key) {
    key.tell.stopSlowly()
    return key.with(patient).stop({ drain: true })
  },
  'falls asleep, and has a slow stopping hook': key => key.tell.stopSlowly(),
  'is due to fall asleep during the turn of a timer': key => key.tell.workLater(),
}
const CASES = Object.keys(TROUBLES).flatMap(trouble => [0, 1].map(threads => ({ trouble, threads })))

test.for(CASES)('a shard moves at once while a key $trouble (threads: $threads)', ({ trouble, threads }) =>
  simulateNodes(
    1,
    async cluster => {
      const kind = sharded(session, { shards: 1, idle: 1_000 })
      const [a, b] = [cluster.system('a'), cluster.system('b')]
      const [sessions] = await Promise.all([a.spawn(kind), b.spawn(kind)])
      await a.sleep(1_000)
      await Promise.all(KEYS.map(key => sessions.at(key).ask.note(1)))
      const [home, other] = (await sessions.at('slow').ask.node()) === 'a' ? [a, b] : [b, a]
      const remote = await other.spawn(kind)
      const slow = remote.at('slow')
      const stopped = TROUBLES[trouble]!(slow)
      await other.sleep(2_000)
      for (const note of [1, 2, 3]) slow.tell.note(note)
      await other.sleep(100)

      let shardMovedAt = Infinity
      home.on('moved', ({ actor }) => void (actor.startsWith('shard(') && (shardMovedAt = home.now())))
      const startedAt = home.now()
      const left = home.leave({ deadline: 2 * SLOW_MS })
      await other.sleep(500)
      expect(shardMovedAt - startedAt).toBeLessThan(500)
      expect(await Promise.all(KEYS.map(key => remote.at(key).with({ deadline: 500 }).ask.notes()))).toEqual(
        KEYS.map(() => [1]),
      )
      expect(await slow.with(patient).ask.notes()).toEqual([1, 2, 3])
      await stopped
      expect((await left).lost).toBeUndefined()
    },
    { nodes: 2, threads },
  ),
)

test.for([0, 1])('a leave counts and names the keys whose shard is lost on its new node (threads: %i)', threads =>
  simulateNodes(
    1,
    async cluster => {
      const kind = sharded(session, { shards: 12 })
      const [a, c] = [cluster.system('a'), cluster.system('c')]
      const logged: string[] = []
      c.on('log', ({ text }) => logged.push(text))
      const [sessions] = await Promise.all(cluster.names.map(name => cluster.system(name).spawn(kind)))
      await a.sleep(1_000)
      await Promise.all(KEYS.map(key => sessions!.at(key).ask.note(1)))
      const homes = await Promise.all(KEYS.map(key => sessions!.at(key).ask.node()))
      const onC = KEYS.filter((_, at) => homes[at] === 'c')
      for (const key of onC) sessions!.at(key).tell.work(8_000)
      await a.sleep(100)

      const leaving = c.leave()
      await a.sleep(2_000)
      cluster.system('b').crash()
      const { lost, left } = await leaving
      const notes = await Promise.all(onC.map(key => sessions!.at(key).with(patient).ask.notes()))
      const emptied = onC.filter((_, at) => notes[at]!.length === 0)
      expect(emptied).not.toEqual([])
      expect([lost, left.map(({ key }) => key!).toSorted()]).toEqual([emptied.length, emptied.toSorted()])
      expect(logged).toContainEqual(expect.stringMatching(/such as session 'user-\d+' .* was lost with .*node b/))
    },
    { nodes: 3, threads },
  ),
)
