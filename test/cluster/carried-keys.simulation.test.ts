// A shard carries the keys that have nothing but their state. CARRY_SEEDS=10 tries more schedules.
import { behavior, type Keyed, type Ref } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { Handoffs, OFFER, Outbound } from '../../packages/actors/test/fixtures/move-protocol.ts'

const range = (length: number): number[] => [...Array(length).keys()]
const SEEDS = range(Number(process.env['CARRY_SEEDS'] ?? 1))
const KEYS = range(24).map(String)
afterEach(() => void vi.restoreAllMocks())

type Writer = Ref<{ write(line: unknown): void }>
/** The `ctx.self` of each key, as a callback outside Troupe would keep it. */
const selves = new Map<string, Writer>()
const page = behavior(import.meta, {
  name: 'page',
  state: (first: string) => ({ lines: [first] as unknown[], starts: [] as string[] }),
  restore(state: { lines: unknown[]; starts: string[] }) {
    if (state.lines.includes('unreadable')) throw new Error('unreadable')
    return state
  },
  snapshot: state => state,
  started(ctx, why): void {
    ctx.state.starts.push(why)
    selves.set(ctx.key!, ctx.self as never)
  },
  handlers: {
    write: (ctx, line: unknown) => void ctx.state.lines.push(line),
    spoil: ctx => void ctx.state.lines.push(() => {}),
    greet: (_ctx, to: Ref<{ meet(): void }>, how: 'ask' | 'tell') => to[how].meet(),
    fail: () => Promise.reject(new Error('a bug')),
    read: ctx => ctx.state,
  },
  supervision: { onFault: 'restart' },
})
const friend = behavior(import.meta, {
  name: 'friend',
  state: () => [] as Writer[],
  handlers: {
    meet: ctx => void ctx.state.push(ctx.sender as never),
    writeToAll: ctx => Promise.all(ctx.state.map(ref => ref.ask.write('direct'))),
  },
})
type Pages = Keyed<typeof page>
const linesOf = (pages: Pages): Promise<string[]> =>
  Promise.all(KEYS.map(async key => (await pages.at(key).ask.read()).lines.join()))

/** Runs `play` with pages on the nodes a and b. */
function withPages<T>(seed: number, play: (pages: Pages, cluster: SimulatedNodes) => Promise<T>): Promise<T> {
  const open = async (cluster: SimulatedNodes): Promise<T> => {
    for (const name of cluster.names)
      for (const event of ['deadLetter', 'log', 'fault'] as const) cluster.system(name).on(event, () => {})
    const pages = await cluster.system('a').spawn(sharded(page, { shards: 4, init: 'init' }))
    await Promise.all(KEYS.map(key => pages.at(key).ask.write(key)))
    return await play(pages, cluster)
  }
  return simulateNodes(seed, open, { nodes: 2, threads: (seed + 1) % 3 })
}
function onMoveMessage(listener: (op: number) => void): void {
  const receive = Reflect.get(Handoffs.prototype, 'receive')
  vi.spyOn(Handoffs.prototype, 'receive').mockImplementation(function (this: Handoffs, message) {
    receive.call(this, message)
    listener(message.op)
  })
}

test('leave() makes no offer for a quiet key, which starts as moved, and can restart and stop', () =>
  withPages(0, async (pages, cluster) => {
    const [offers, moved] = [vi.spyOn(Outbound.prototype, 'offer'), [] as string[]]
    cluster.system('b').on('moved', ({ key }) => key !== undefined && moved.push(key))
    expect((await cluster.leave('b')).moved).toBeGreaterThan(moved.length)
    expect(offers.mock.calls.filter(call => call[1].protocol.name === 'page')).toEqual([])
    const key = pages.at(moved[0]!)
    expect(await key.ask.read()).toEqual({ lines: ['init', moved[0]], starts: ['spawned', 'moved'] })
    await key.ask.fail().catch(() => {})
    expect(await key.ask.read()).toEqual({ lines: ['init'], starts: ['restarted'] })
    await key.stop()
    expect((await key.ask.read()).starts).toEqual(['spawned'])
  }))

test.for(['ask', 'tell'] as const)("ctx.sender of a key's %s stays valid through a leave", how =>
  withPages(0, async (pages, cluster) => {
    const ref = await cluster.system('a').spawn(friend)
    await Promise.all(KEYS.map(key => pages.at(key).ask.greet(ref, how)))
    await cluster.leave('b').then(() => ref.ask.writeToAll())
    expect(await linesOf(pages)).toEqual(KEYS.map(key => `init,${key},direct`))
  }),
)

test.for(['packed', 'restored'])('leave() loses only the keys whose states cannot be %s', step =>
  withPages(0, async (pages, cluster) => {
    const bad = KEYS.slice(0, 12)
    for (const { ask } of bad.map(key => pages.at(key)))
      await (step === 'packed' ? ask.spoil() : ask.write('unreadable'))
    const { left } = await cluster.leave('b')
    expect(left.length).toBeGreaterThan(0)
    expect(left.filter(({ key }) => !bad.includes(key!))).toEqual([])
    for (const key of KEYS.slice(12)) expect((await pages.at(key).ask.read()).lines).toEqual(['init', key])
  }),
)

describe.for(SEEDS)('with seed %d', seed => {
  test('tells keep their order through a join and two leaves', () =>
    withPages(seed, async (pages, cluster) => {
      const a = cluster.system('a')
      let count = 0
      for (const change of [() => cluster.join('c'), () => cluster.leave('b'), () => cluster.leave('c')]) {
        const changed = change()
        for (let round = 0; round < 30; round++, count++) {
          for (const key of KEYS) pages.at(key).tell.write(count)
          await a.sleep(a.random() * 30)
        }
        await changed
      }
      expect(await linesOf(pages)).toEqual(KEYS.map(key => ['init', key, ...range(count)].join()))
    }))

  /** Resolves after so many messages from the first offer on. */
  function reach(step: number): Promise<void> {
    let steps = 0
    return new Promise(resolve => onMoveMessage(op => (steps > 0 || op === OFFER) && steps++ === step && resolve()))
  }
  test.for(range(10))('a tell through ctx.self at step %d of a drain arrives', step =>
    withPages(seed, async (pages, cluster) => {
      const [reached, drained] = [reach(step), cluster.system('b').drain()]
      await reached
      for (const self of selves.values()) self.tell.write('self')
      await drained.then(() => cluster.system('a').sleep(1_000))
      expect(await linesOf(pages)).toEqual(KEYS.map(key => `init,${key},self`))
    }),
  )
  describe.for(['b', 'c'])('a kill of %s', victim => {
    test.for(range(10))('at step %d of the leave of b loses only the keys that are on that node', step =>
      withPages(seed, async (pages, cluster) => {
        const [a, nodeOf] = [cluster.system('a'), new Map<string | undefined, string | undefined>()]
        for (const name of ['a', 'b']) cluster.system(name).on('moved', ({ key, to }) => nodeOf.set(key, to.node))
        await cluster.join('c').then(() => a.sleep(3_000))
        const reached = reach(step)
        cluster.leave('b').catch(() => {})
        await Promise.race([reached, a.sleep(2_000)])
        cluster.kill(victim)
        await a.sleep(20_000)
        const lines = await linesOf(pages)
        const lost = KEYS.filter((key, at) => lines[at] !== `init,${key}`)
        expect(lost.filter(key => (nodeOf.get(key) ?? 'b') !== victim)).toEqual([])
      }),
    )
  })
})
