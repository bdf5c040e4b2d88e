// Background work belongs to itself: it has its own deadlines, and its own locks, which last as long as its code.
import { behavior, type Context, goroutine, node, type Ref, thread } from '@troupe/actors'
import { persistent, transaction } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { type LockServer, lockServer, mutex } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'

type Ctx = Context<{ results: unknown[] }, 'ended'>
type Code = (ctx: Ctx, peer: Ref<typeof relay>, locks: Ref<LockServer>) => unknown

let sim: Simulation
let codes: Code[] = []
const sleep = (ms: number): Promise<void> => sim.sleep(ms)
const codeOf = (error: { code: string }): string => error.code

interface Slow {
  wait(ms: number): number
}
const slow = behavior(import.meta, {
  name: 'slow',
  state: () => ({}),
  handlers: { wait: (_ctx, ms: number) => sleep(ms).then(() => ms) },
})
/** Its own ask shows which deadline has reached it. */
const relay = behavior(import.meta, {
  name: 'relay',
  state: (to: Ref<Slow>) => ({ to, order: [] as string[] }),
  handlers: {
    wait: (ctx, ms: number) => ctx.state.to.ask.wait(ms).catch(codeOf),
    note: (ctx, what: string) => void ctx.state.order.push(what),
    order: ctx => ctx.state.order,
    fail(ctx, ms: number) {
      return ctx.state.to.ask.wait(ms).catch((error: { code: string }) => void ctx.state.order.push(error.code))
    },
  },
})
const run = (ctx: Ctx, code: number, peer: Ref<typeof relay>, locks: Ref<LockServer>): unknown =>
  codes[code]!(ctx, peer, locks)
const subject = behavior(import.meta, {
  name: 'subject',
  state: () => ({ results: [] as unknown[] }),
  handlers: {
    run,
    limited: run,
    ended: (ctx, result: unknown) => void ctx.state.results.push(result),
    results: ctx => ctx.state.results,
  },
  options: { limited: { deadline: 500 } },
  supervision: { max: 5 }, // restarts, unless it is persistent
})
const holding = goroutine(import.meta, 'holding', async (_ctx, code: number, locks: Ref<LockServer>) =>
  codes[code]!(undefined as never, undefined as never, locks),
)

interface Stage {
  readonly cluster: SimulatedNodes
  readonly ref: Ref<typeof subject>
  readonly peer: Ref<typeof relay>
  readonly locks: Ref<LockServer>
  /** Has the subject run `code` as a handler, for an ask of 200 ms. */
  ask(code: Code, handler?: 'run' | 'limited', deadline?: number): Promise<unknown>
}
const PLACES = { 'the same thread': thread(1), 'another thread': thread(0), 'another node': node('b') }

function staged(play: (stage: Stage) => Promise<void>, place: keyof typeof PLACES = 'another thread'): Promise<void> {
  return simulateNodes(1, async cluster => {
    sim = cluster.system('a')
    codes = []
    for (const name of cluster.names)
      cluster
        .system(name)
        .on('fault', () => {})
        .on('log', () => {})
    const locks = await sim.spawn(lockServer, undefined, { on: thread(0) })
    const peer = await sim.spawn(relay, await sim.spawn(slow), { on: PLACES[place] })
    const ref = await sim.spawn(subject, undefined, { on: thread(1) })
    const ask: Stage['ask'] = (code, handler = 'run', deadline = 200) =>
      ref
        .with({ deadline })
        .ask[handler](codes.push(code) - 1, peer, locks)
        .catch(codeOf)
    await play({ cluster, ref, peer, locks, ask })
  })
}
async function resultsOf(ref: Stage['ref']): Promise<unknown[]> {
  await sleep(5_000)
  return await ref.ask.results()
}

const BACKGROUND_ASKS: Record<string, Code> = {
  piped: (ctx, peer) => ctx.pipe(peer.ask.wait(1_000), 'ended'),
  'piped behind a tell'(ctx, peer) {
    const asked = peer.ask.wait(1_000)
    peer.tell.order()
    ctx.pipe(asked, 'ended')
  },
  async 'piped between two awaits'(ctx, peer) {
    await sleep(10)
    ctx.pipe(peer.ask.wait(1_000), 'ended')
    await sleep(500)
  },
  async 'made by piped work during its own turn'(ctx, peer) {
    ctx.pipe(
      sleep(10).then(() => peer.ask.wait(1_000)),
      'ended',
    )
    await sleep(500)
  },
  'left running': (ctx, peer) => void peer.ask.wait(1_000).then(ms => ctx.state.results.push(ms)),
}

describe.for(Object.keys(PLACES) as (keyof typeof PLACES)[])('an ask to %s', place => {
  test.for(Object.entries(BACKGROUND_ASKS))('outlasts the ask of its handler: %s', ([, code]) =>
    staged(async ({ ref, ask }) => {
      await ask(code)
      expect(await resultsOf(ref)).toEqual([1_000])
    }, place),
  )

  test('of piped work has neither the deadline nor the call chain of another turn, whose own ask has both', () =>
    staged(async ({ ref, peer, ask }) => {
      const later = (ctx: Ctx, to: Ref<typeof relay>): Promise<unknown> =>
        sleep(100).then(() => Promise.all([to.ask.wait(1_000), (ctx.self as Stage['ref']).ask.results()]))
      await ask((ctx, to) => ctx.pipe(later(ctx, to), 'ended'))
      await ask(async (ctx, to) => {
        await sleep(10)
        ctx.state.results.push(await (ctx.self as Stage['ref']).ask.results().catch(codeOf))
        await to.ask.fail(1_000).catch(() => {})
      })
      expect(await resultsOf(ref)).toEqual(['ask-cycle', [1_000, ['ask-cycle']]])
      expect(await peer.ask.order()).toEqual(['expired'])
    }, place))

  test('that is awaited passes the deadline on, and keeps its order', () =>
    staged(async ({ peer, ask }) => {
      await ask((_ctx, to) => {
        const first = to.ask.note('a')
        to.tell.note('b')
        return Promise.all([first, to.ask.note('c'), to.ask.fail(1_000)])
      })
      await sleep(2_000)
      expect(await peer.ask.order()).toEqual(['a', 'b', 'c', 'expired'])
    }, place))
})

test('a piped transaction outlasts the ask of its handler', () =>
  staged(async ({ ref, ask }) => {
    await sim.spawn(sharded(persistent(slow), { shards: 1 }))
    await ask(ctx => {
      const key = ctx.group(slow).at('k')
      ctx.pipe(
        transaction(ctx, [key], held => held.ask.wait(1_000)),
        'ended',
      )
    })
    expect(await resultsOf(ref)).toEqual([1_000])
  }))

const FORMS: Record<string, (locks: Ref<LockServer>, name: string, work: () => unknown) => Promise<unknown>> = {
  using: (locks, name, work) => mutex(locks, name).using(work),
  async 'await using'(locks, name, work) {
    await using _lock = await mutex(locks, name).acquire()
    return await work()
  },
  async finally(locks, name, work) {
    const lock = await mutex(locks, name).acquire()
    try {
      return await work()
    } finally {
      await lock.release()
    }
  },
}

describe.for(Object.entries(FORMS))('a lock with %s', ([form, locked]) => {
  const piped =
    (work: (locks: Ref<LockServer>) => Promise<unknown>): Code =>
    (ctx, _peer, locks) =>
      ctx.pipe(work(locks).catch(codeOf), 'ended')
  const briefly = (result: string) => (locks: Ref<LockServer>) =>
    locked(locks, 'm', () => sleep(500).then(() => result))

  test('is passed between two pieces of piped work and a handler', () =>
    staged(async ({ ref, ask }) => {
      await ask(piped(briefly('first')))
      await sleep(100)
      await ask(piped(briefly('second')))
      expect(await ask((_ctx, _peer, locks) => briefly('third')(locks), 'run', 5_000)).toBe('third')
      expect(await resultsOf(ref)).toEqual(['first', 'second'])
    }))

  test('waits in piped work for the lock that its actor keeps', () =>
    staged(async ({ ref, ask }) => {
      let release = (): unknown => undefined
      await ask(async (_ctx, _peer, locks) => {
        const lock = await mutex(locks, 'm').acquire()
        release = () => lock.release()
      })
      await ask(piped(briefly('got it')))
      await sleep(500)
      await ask(release)
      expect(await resultsOf(ref)).toEqual(['got it'])
    }))

  test('is refused to piped work that has it', () =>
    staged(async ({ ref, ask }) => {
      await ask(piped(locks => locked(locks, 'm', () => locked(locks, 'm', () => 'twice'))))
      expect(await resultsOf(ref)).toEqual(['lock-reentered'])
    }))

  let inside = 0
  const occupy = (ms: number) => (locks: Ref<LockServer>) =>
    locked(locks, 'm', async () => {
      inside++
      await sleep(ms)
      inside--
    })
  const inHandler =
    (ms: number): Code =>
    (_ctx, _peer, locks) =>
      occupy(ms)(locks)
  const fail = ({ ask }: Stage): Promise<unknown> => ask(() => Promise.reject(new Error('a bug')))
  const afterPipe = (end: (stage: Stage) => unknown) => async (stage: Stage, ms: number) => {
    await stage.ask(piped(occupy(ms)))
    await sleep(100)
    await end(stage)
  }
  const ENDS: Record<string, (stage: Stage, ms: number) => Promise<unknown>> = {
    'a move': afterPipe(({ ref }) => ref.with({ deadline: 1_000 }).move(node('b'))),
    'a stop': afterPipe(({ ref }) => ref.stop({ drain: false })),
    'a restart': afterPipe(fail),
    "a turn's limit": ({ ask }, ms) => ask(inHandler(ms), 'limited', 1_000),
    async 'the stop of a goroutine'({ locks }, ms) {
      const task = sim.go(holding(codes.push(inHandler(ms)) - 1, locks))
      await sleep(100)
      await task.stop()
    },
    async 'the stop of a key'({ peer, locks }, ms) {
      const key = (await sim.spawn(sharded(subject, { shards: 1 }))).at('k')
      await key.ask.run(codes.push(piped(occupy(ms))) - 1, peer, locks)
      await sleep(100)
      await key.stop({ drain: false })
    },
    async 'a rollback'({ peer, locks }, ms) {
      const key = (await sim.spawn(sharded(persistent(subject), { shards: 1 }))).at('k')
      await key.ask.limited(codes.push(inHandler(ms)) - 1, peer, locks).catch(codeOf)
    },
  }
  // Troupe cannot see the `finally` of a promise that is neither awaited nor piped.
  if (form !== 'finally')
    ENDS['a restart beside work that is not piped'] = async (stage, ms) => {
      await stage.ask((_ctx, _peer, locks) => void occupy(ms)(locks).catch(codeOf))
      await sleep(100)
      await fail(stage)
    }

  test.for(Object.entries(ENDS))('stays with code that outlives %s, until that ends', ([, end]) =>
    staged(async stage => {
      inside = 0
      const startedAt = sim.now()
      await end(stage, 6_000)
      expect(inside).toBe(1)
      expect(await mutex(stage.locks, 'm').using(() => inside)).toBe(0)
      expect(sim.now() - startedAt).toBeLessThan(7_000)
    }),
  )

  test('keeps an idle key awake until its code has ended', () =>
    staged(async ({ peer, locks }) => {
      const key = (await sim.spawn(sharded(persistent(subject), { shards: 1, idle: 500 }))).at('k')
      await key.ask.run(codes.push(piped(locks => occupy(30_000)(locks).then(() => 'kept'))) - 1, peer, locks)
      await sleep(100)
      expect(await mutex(locks, 'm').using(() => inside)).toBe(0)
      expect(await key.ask.results()).toEqual(['kept'])
    }))

  test('stays with code that outlives the close of its node', () =>
    staged(async ({ cluster, peer, locks }) => {
      inside = 0
      const startedAt = sim.now()
      const ref = await sim.spawn(subject, undefined, { on: node('c') })
      await ref.ask.run(codes.push(piped(occupy(6_000))) - 1, peer, locks)
      await sleep(100)
      await cluster.system('c').close({ deadline: 1_000 })
      expect(inside).toBe(1)
      expect(await mutex(locks, 'm').using(() => sim.now() - startedAt, { wait: 10_100 })).toBeGreaterThan(6_000)
    }))

  test('lapses with its lease if that code hangs', () =>
    staged(async stage => {
      await ENDS['a stop']!(stage, 1e9)
      expect(await mutex(stage.locks, 'm').using(() => 'free', { wait: 10_100 })).toBe('free')
    }))
})

test('two pieces of piped work that wait for each other are told', () =>
  staged(async ({ ref, ask }) => {
    for (const [first, second] of ['xy', 'yx'])
      await ask((ctx, _peer, locks) => {
        const both = mutex(locks, first!).using(() => sleep(300).then(() => mutex(locks, second!).using(() => 'both')))
        ctx.pipe(both.catch(codeOf), 'ended')
      })
    expect(new Set(await resultsOf(ref))).toEqual(new Set(['both', 'lock-cycle']))
  }))

test('a lock that no code uses any more is free as soon as its goroutine has ended', () =>
  staged(async ({ locks }) => {
    await sim.go(holding(codes.push(async (_ctx, _peer, to) => void (await mutex(to, 'm').acquire())) - 1, locks)).done
    expect(await mutex(locks, 'm').using(() => 'free', { wait: 200 })).toBe('free')
  }))
