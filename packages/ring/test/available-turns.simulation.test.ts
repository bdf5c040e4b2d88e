// available() with the other parts of `ctx`: changes outside of a turn, replies that are deferred, and idle ends.
import { behavior, identity, type Later, node, type Ref, Refusal } from '@troupe/actors'
import { session, stated, TooFewCopies } from '@troupe/ring'
import { counter, mergeable, plain, register, set } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { withCopies } from './fixtures/three-copies.ts'

let sleep: (ms: number) => Promise<void>
let starts = 0
const voter = identity<string>('voter')

const echo = behavior(import.meta, {
  name: 'echo',
  state: () => undefined,
  handlers: {
    echo: (_, value: string) => value,
    give: (_, reply: Later<string>) => reply.resolve('from elsewhere'),
  },
})
const poll = behavior(import.meta, {
  name: 'poll',
  state: () => mergeable({ votes: counter(), log: set<string>(), last: register('') }),
  started: () => void starts++,
  async stopping(ctx) {
    if (ctx.key?.startsWith('slow') !== true) return
    await sleep(200)
    ctx.state.last.value = 'stopped'
  },
  handlers: {
    vote: ctx => ctx.state.votes.add(1),
    /** Notes if it is not the `n`th vote: then a message was lost or overtaken. */
    count: (ctx, n: number) => void (ctx.state.votes.add(1) !== n && ctx.state.log.add(`${n} is out of order`)),
    voteIn(ctx, ms: number): void {
      const { votes } = ctx.state
      void sleep(ms).then(() => votes.add(1))
    },
    async voteTooLate(ctx): Promise<void> {
      const { votes } = ctx.state
      await sleep(300)
      votes.add(1)
    },
    replaceIn(ctx, ms: number): void {
      void sleep(ms).then(() => (ctx.state = mergeable({ votes: counter(9), log: set<string>(), last: register('') })))
    },
    voteAndDefer(ctx): Later<number> {
      const reply = ctx.later<number>()
      reply.resolve(ctx.state.votes.add(1))
      return reply
    },
    voteByTimer(ctx, ms: number): Later<number> {
      const reply = ctx.later<number>()
      ctx.after(ms, 'due', reply)
      return reply
    },
    due(ctx, reply: Later<number>): void {
      reply.resolve(ctx.state.votes.value + 1)
      ctx.state.votes.add(1)
    },
    voteByPipe: (ctx, ms: number): void => ctx.pipe(sleep(ms), 'vote'),
    voteAndHandOver(ctx, to: Ref<typeof echo>): Later<string> {
      const reply = ctx.later<string>()
      ctx.state.votes.add(1)
      to.tell.give(reply)
      return reply
    },
    voteAndForward(ctx, to: Ref<typeof echo>): void {
      ctx.state.votes.add(1)
      ctx.forward(to, 'echo', 'forwarded')
    },
    refuseLater(ctx): Later<void> {
      const reply = ctx.later<void>()
      reply.reject(new Refusal('closed', undefined))
      return reply
    },
    async nextVote(ctx): Promise<unknown[]> {
      while (ctx.state.votes.value === 0) await sleep(10)
      return [ctx.state.votes.value, ctx.caller !== undefined]
    },
    pause: (_ctx, ms: number) => sleep(ms),
    quit: ctx => ctx.stop(),
    read: ctx => plain(ctx.state),
  },
  options: {
    read: { readonly: true },
    pause: { readonly: true },
    voteTooLate: { deadline: 100 },
    nextVote: { interleave: true },
  },
})

test('a change outside of a turn reaches all copies at once', async () => {
  await withCopies(poll, {}, async copies => {
    ;({ sleep } = copies)
    const [here] = copies.groups
    const votes = (key: string) => Promise.all(copies.groups.map(async one => (await one.at(key).ask.read()).votes))
    await here.at('callback').ask.voteIn(50)
    await sleep(150)
    expect(await votes('callback')).toEqual([1, 1, 1])
    await expect(here.at('expired').ask.voteTooLate()).rejects.toThrow('longer than 100 ms')
    await sleep(300)
    expect(await votes('expired')).toEqual([1, 1, 1])
    await here.at('forgotten').ask.voteIn(25_000) // by then the copy has dropped the empty key
    await sleep(25_100)
    expect(await votes('forgotten')).toEqual([1, 1, 1])
    await here.at('replaced').ask.replaceIn(10)
    await sleep(50)
    expect(await here.at('replaced').ask.vote()).toBe(1)
    expect(copies.logged).toEqual([expect.stringContaining('set outside of a turn, is ignored')])
  })
})

test('a deferred reply has its value, belongs to the session, and waits for `write` copies', async () => {
  await withCopies(poll, { write: 3 }, async copies => {
    const system = copies.cluster.system('a')
    const others = await Promise.all(
      copies.cluster.names.map(name => system.spawn(echo, undefined, { on: node(name) })),
    )
    type Calls = Record<string, (...args: unknown[]) => Promise<unknown>>
    const calls: [method: string, args: unknown[], reply: unknown][] = [
      ['voteAndDefer', [], 1],
      ['voteByTimer', [10], 1],
      ...others.flatMap((to): typeof calls => [
        ['voteAndHandOver', [to], 'from elsewhere'],
        ['voteAndForward', [to], 'forwarded'],
      ]),
    ]
    const [here] = copies.groups
    for (const [at, [method, args, value]] of calls.entries()) {
      expect(await (stated(here.at(`stated ${at}`)) as Calls)[method]!(...args)).toMatchObject({ value, copies: 3 })
      const own = session(here.at(`session ${at}`))
      expect(await (own.ask as Calls)[method]!(...args)).toBe(value)
      expect(own.seen).not.toBe('')
      expect(await (here.at(`plain ${at}`).ask as Calls)[method]!(...args)).toBe(value)
      const shown = await Promise.all(copies.groups.map(one => one.at(`plain ${at}`).ask.read()))
      expect(shown.map(({ votes }) => votes)).toEqual([1, 1, 1])
    }
    await expect(session(here.at('k')).ask.refuseLater()).rejects.toMatchObject({ code: 'closed' })
  })
})

test('a handler keeps its `interleave` and its `deadline` in a session, and with stated()', async () => {
  await withCopies(poll, {}, async copies => {
    ;({ sleep } = copies)
    for (const [at, group] of copies.groups.entries()) {
      const one = group.at(`k${at}`)
      const waiting = [session(one.with({ caller: voter('ann') })).ask.nextVote(), stated(one).nextVote()]
      await sleep(100)
      await one.ask.vote()
      expect(await Promise.all(waiting)).toMatchObject([[1, true], { value: [1, false] }])
      await expect(session(one).ask.voteTooLate()).rejects.toThrow('longer than 100 ms')
    }
  })
})

test.each([
  ['ask', (key: Ref<typeof poll>) => key.ask.pause(1_500)],
  ['ask that expires first', (key: Ref<typeof poll>) => key.with({ deadline: 1_200 }).ask.pause(1_500)],
])(
  'a session call that waits for its changes succeeds if they arrive during the turn of another %s',
  async (_, pause) => {
    await withCopies(poll, {}, async copies => {
      ;({ sleep } = copies)
      const [near, far] = [copies.groups[0].at('k'), copies.groups[2].at('k')]
      await far.ask.read()
      const heal = copies.isolate('c')
      const own = session(near)
      await own.ask.vote()
      const read = session(far, own.seen).ask.read()
      await sleep(20)
      const paused = pause(far).catch(() => {})
      heal()
      expect(await read).toMatchObject({ votes: 1 })
      await paused
    })
  },
)

test('a side with too few nodes starts an actor that has a `started` hook for a readonly call', async () => {
  await withCopies(poll, { least: 2 }, async ({ groups, isolate, sleep }) => {
    isolate('c')
    await sleep(1_500)
    expect((await groups[2].at('new').ask.read()).votes).toBe(0)
    await expect(groups[2].at('new').ask.voteAndDefer()).rejects.toSatisfy(TooFewCopies.is)
  })
})

test.each([1, 2])('an actor that ends loses and refuses no message, and keeps their order: seed %i', async seed => {
  await withCopies(poll, { idle: 300, seed }, async copies => {
    ;({ sleep } = copies)
    const system = copies.cluster.system('a')
    const [here] = copies.groups
    starts = 0
    const user = async (key: string): Promise<void> => {
      const one = here.at(key)
      for (let n = 1; n <= 30; n++) {
        if (n % 3 === 0) await one.ask.count(n)
        else one.tell.count(n)
        if (n % 9 === 0) await one.ask.quit()
        else if (n % 2 === 0) await sleep(300 + 1_200 * system.random())
      }
      expect(await one.ask.vote()).toBe(31)
    }
    const keys = ['slow 1', 'slow 2', 'slow 3', 'slow 4']
    await Promise.all(keys.map(user))
    expect(starts).toBeGreaterThan(5 * keys.length)
    await sleep(100)
    for (const key of keys) expect(await here.at(key).ask.read()).toEqual({ votes: 31, log: [], last: 'stopped' })
  })
})

test('an actor that owes a reply, or waits for a pipe, is not idle', async () => {
  await withCopies(poll, { idle: 300 }, async copies => {
    ;({ sleep } = copies)
    const one = copies.groups[0].at('k')
    expect(await one.ask.voteByTimer(4_000)).toBe(1)
    await one.ask.voteByPipe(4_000)
    await sleep(4_100)
    expect((await one.ask.read()).votes).toBe(2)
  })
})
