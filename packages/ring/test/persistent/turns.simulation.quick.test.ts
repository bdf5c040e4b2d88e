// A turn of a persistent actor is a transaction: what commits together, what waits for the commit, and what a fault takes back.
import { event, goroutine, identity, type Later, pool, Refusal, wrapper } from '@troupe/actors'
import { fencingToken, forget, keysOf, persistent, rows } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { groupOf, sharded, singleton } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { visits } from '../fixtures/upgrade/visits-1.ts'
import { type AnyKey, type Ctx, forward, open, outcome, run, script, witnessOf } from './script.ts'

const changed = event<number>('changed')
const user = identity<{ name: string }>('user')
const fail = (): never => {
  throw new Error('broken')
}
const keyOf = (ctx: Ctx, key: string): AnyKey => groupOf(ctx).at(key)

describe('commits', () => {
  test('what was answered survives a crash, and reading a key stores nothing', () =>
    run(script(), async world => {
      await world.a.ask.add(3)
      await world.group.at('unknown').ask.state()
      const { a, group } = await world.restart()
      expect(await a.ask.add(1)).toBe(4)
      expect(await Array.fromAsync(keysOf(group))).toEqual([{ key: 'a', version: 1, status: undefined }])
    }))

  test('replies, refusals, reads, events, tells, asks, forwards and deferred replies wait for the commit', async () => {
    const heard: unknown[] = []
    const b = script({
      all(ctx, witness: AnyKey) {
        changed.emit(ctx, ++ctx.state.count)
        witness.tell.hear('tell')
      },
      refuse(ctx) {
        ctx.state.count++
        throw new Refusal('no')
      },
      ask: (_ctx, witness: AnyKey) => void witness.ask.hear('ask'),
      forward: (ctx, witness: AnyKey) => forward(ctx, witness, 'hear', 'forward'),
      defer(ctx) {
        const reply = ctx.later()
        reply.resolve('deferred')
        return reply
      },
    })
    await run(b, async ({ sim, a }) => {
      const witness = await sim.spawn(witnessOf(heard))
      changed.on(sim, a, count => heard.push(`event ${count}`))
      const calls = (): Promise<unknown>[] =>
        ['all', 'refuse', 'ask', 'forward', 'defer', 'state'].map(name => outcome(a.ask[name]!(witness)))
      await Promise.all(calls()) // so that the handlers are known to be synchronous
      await sim.sleep(100)
      heard.length = 0
      sim.store.isDown = true
      const replies = calls()
      for (const reply of replies) void reply.then(() => heard.push('reply'))
      await sim.sleep(2_000)
      expect(heard).toEqual([])
      sim.store.isDown = false
      expect(await Promise.all(replies)).toEqual([
        undefined,
        'no, ran: yes',
        undefined,
        'forward',
        'deferred',
        { count: 4, log: [] },
      ])
      await sim.sleep(100)
      expect(
        heard
          .filter(what => what !== 'reply')
          .map(String)
          .toSorted(),
      ).toEqual(['ask', 'event 3', 'forward', 'tell'])
    })
  })

  test('a held reply is a copy, which later turns do not change', () =>
    run(script(), async ({ a }) => {
      await Promise.all([a.ask.note(0), a.ask.state()])
      const [, state] = await Promise.all([a.ask.note(1), a.ask.state(), a.ask.note(2)])
      expect(state.log).toEqual([0, 1])
    }))

  test('synchronous handlers run 1,000 turns ahead, and share their commits', async () => {
    let turns = 0
    await run(script({ step: ctx => (turns++, ++ctx.state.count) }), async ({ sim, a }) => {
      await a.ask.step()
      const before = sim.store.commits
      sim.store.isDown = true
      const replies = Array.from({ length: 1_500 }, () => a.ask.step())
      await sim.sleep(1_000)
      expect(turns).toBe(1_001)
      sim.store.isDown = false
      expect((await Promise.all(replies)).at(-1)).toBe(1_501)
      expect(sim.store.commits - before).toBeLessThan(10)
    })
  })

  test.each([
    ['is async', async (seen: number[], count: number) => void seen.push(count)],
    ['returns a promise', (seen: number[], count: number) => Promise.resolve(void seen.push(count))],
  ])('a handler that %s starts only when all is stored, however long that takes', async (_name, tell) => {
    const seen: number[] = []
    await run(script({ world: ctx => tell(seen, ctx.state.count) }), async ({ sim, a, faults }) => {
      await a.ask.add(1)
      sim.store.isDown = true
      a.tell.add(1)
      a.tell.world()
      const expired = outcome(a.ask.add(100))
      await sim.sleep(100_000)
      expect(seen).toEqual([])
      sim.store.isDown = false
      expect(await expired).toMatch(/^expired/)
      expect([(await a.ask.state()).count, seen, faults]).toEqual([2, [2], []])
    })
  })

  test('a key that is awake answers reads while the store is down', () =>
    run(script(), async ({ sim, a }) => {
      await a.ask.add(1)
      sim.store.isDown = true
      expect((await a.ask.state()).count).toBe(1)
      sim.store.isDown = false
    }))
})

describe('faults', () => {
  test.each(['sync', 'async', 'unstorable', 'not run'])('a fault takes back all of its turn: %s', async how => {
    const heard: unknown[] = []
    const change = (ctx: Ctx, witness: AnyKey): void => {
      ctx.state.count = 99
      rows(ctx, 'lines').set(1, 'x')
      changed.emit(ctx, 99)
      witness.tell.hear('tell')
      keyOf(ctx, 'b').tell.add(1)
      ctx.after(10, 'add', 1_000)
    }
    const b = script({
      sync: (ctx, witness) => (change(ctx, witness), fail()),
      async: async (ctx, witness) => (change(ctx, witness), await witness.ask.hear('ask'), fail()),
      unstorable: (ctx, witness) => (change(ctx, witness), void (ctx.state.held = witness)),
      'not run'(ctx, witness) {
        change(ctx, witness)
        throw new Refusal('no-quorum', undefined, { ran: 'no' })
      },
      lines: ctx => rows(ctx, 'lines').list(),
    })
    await run(b, async ({ sim, a, group }) => {
      const witness = await sim.spawn(witnessOf(heard))
      changed.on(sim, a, count => heard.push(count))
      await a.ask.add(1)
      expect(await outcome(a.ask[how]!(witness))).toBe(how === 'not run' ? 'no-quorum, ran: no' : 'fault, ran: yes')
      await a.ask.add(1)
      await sim.sleep(3_000)
      expect([await a.ask.state(), await a.ask.lines()]).toEqual([{ count: 2, log: [] }, []])
      expect([heard, (await group.at('b').ask.state()).count]).toEqual([how === 'async' ? ['ask'] : [], 0])
    })
  })

  test('an asker gets the fault of a turn that has forwarded or deferred its reply', () =>
    run(
      script({
        forward: ctx => (forward(ctx, keyOf(ctx, 'b'), 'add', 1), fail()),
        defer: ctx => (ctx.later().resolve(1), fail()),
      }),
      async ({ a, group }) => {
        expect([await outcome(a.ask.forward()), await outcome(a.ask.defer())]).toEqual([
          'fault, ran: yes',
          'fault, ran: yes',
        ])
        expect((await group.at('b').ask.state()).count).toBe(0)
      },
    ))

  test('a handler that goes on after its deadline can send nothing', async () => {
    const heard: unknown[] = []
    let sleep: (ms: number) => Promise<void>
    const pay = async (ctx: Ctx, witness: AnyKey): Promise<void> => {
      const [{ state }, to] = [ctx, keyOf(ctx, 'b')]
      state.count -= 5
      await sleep(1_000)
      to.tell.add(5)
      witness.tell.hear('paid')
    }
    const b = script({ pay, wait: () => sleep(2_000) }, { options: { pay: { deadline: 100 } } })
    await run(b, async ({ sim, a, group }) => {
      sleep = ms => sim.sleep(ms)
      expect(await outcome(a.ask.pay(await sim.spawn(witnessOf(heard))))).toBe('turn-expired, ran: unknown')
      await sim.sleep(100)
      await a.ask.wait()
      await sim.sleep(3_000)
      expect([(await a.ask.state()).count, (await group.at('b').ask.state()).count, heard]).toEqual([0, 0, []])
    })
  })

  test('a listener of a turn that was cut off can send nothing', async () => {
    const heard: unknown[] = []
    let listener: () => void
    const pay = (_ctx: Ctx, witness: AnyKey): Promise<void> =>
      new Promise(resolve => (listener = () => resolve(witness.tell.hear('paid'))))
    await run(script({ pay }, { options: { pay: { deadline: 100 } } }), async ({ sim, a }) => {
      await outcome(a.ask.pay(await sim.spawn(witnessOf(heard))))
      await sim.sleep(100)
      listener()
      await sim.sleep(100)
      expect(heard).toEqual([])
    })
  })

  test('after a turn that was cut off, stopping stores no state without its tells', async () => {
    let sleep: (ms: number) => Promise<void>
    const stopping = (ctx: Ctx): void => keyOf(ctx, 'b').tell.note(ctx.state.log.splice(0))
    await run(
      script({ hang: () => sleep(1_000) }, { stopping, options: { hang: { deadline: 100 } } }),
      async ({ sim, a }) => {
        sleep = ms => sim.sleep(ms)
        await a.ask.note('kept')
        await outcome(a.ask.hang())
        await sim.sleep(2_000)
        expect((await a.ask.state()).log).toEqual(['kept'])
      },
    )
  })

  test("with onFault: 'restart', the next incarnation has all earlier turns", () =>
    run(script({ fail }, { supervision: { onFault: 'restart' } }), async ({ a }) => {
      await Promise.all([a.ask.add(1), outcome(a.ask.fail())])
      expect(await Promise.all([a.ask.add(1), outcome(a.ask.fail()), a.ask.add(1)])).toEqual([2, 'fault, ran: yes', 3])
    }))

  test('after the store has lost commits, the call fails and the key reads its state again', async () => {
    const heard: unknown[] = []
    const b = script({ tell: (ctx, witness) => (witness.tell.hear('x'), changed.emit(ctx, 1), ++ctx.state.count) })
    await run(b, async ({ sim, a }) => {
      sim.on('storeRewound', () => {})
      const witness = await sim.spawn(witnessOf(heard))
      changed.on(sim, a, count => heard.push(count))
      await a.ask.add(1)
      const restore = sim.store.backup()
      await a.ask.add(10)
      restore()
      expect(await outcome(a.ask.tell(witness))).toMatch(/^not-stored/)
      expect(await a.ask.add(1)).toBe(2)
      await sim.sleep(100)
      expect(heard).toEqual([])
    })
  })
})

describe('rows', () => {
  const b = script(
    {
      fill(ctx, count: number) {
        for (let n = 0; n < count; n++) rows(ctx, 'lines').set(n, n)
        rows(ctx, 'lines').set('0', 'text')
        rows(ctx, 'lines2').set(1, 'other')
      },
      list: (ctx, range) => rows(ctx, 'lines').list(range),
      async change(ctx) {
        const lines = rows(ctx, 'lines')
        lines.delete(0)
        lines.delete(1)
        lines.set(3, 'new')
        return [await lines.get(1), await lines.get(2), await lines.get(3), await lines.list({ limit: 3 })]
      },
      write: ctx => rows(ctx, 'lines').set(1, 1),
    },
    { options: { list: { readonly: true }, write: { readonly: true } } },
  )

  test('a persistent turn fails if it mutates a row that it has read without calling set', () =>
    run(
      script({
        put: ctx => rows(ctx, 'seats').set(1, { owners: [] }),
        async book(ctx, how: 'get' | 'list', saveAs?: number) {
          const seats = rows<{ owners: string[] }>(ctx, 'seats')
          const seat = how === 'get' ? (await seats.get(1))! : (await seats.list())[0]!.value
          seat.owners.push(how)
          if (saveAs !== undefined) seats.set(saveAs, saveAs === 1 ? { ...seat } : seat)
          return ++ctx.state.count
        },
        seats: ctx => rows(ctx, 'seats').list(),
      }),
      async ({ a }) => {
        await a.ask.put()
        for (const how of ['get', 'list'])
          await expect(a.ask.book(how)).rejects.toThrow("the row 1 of 'seats' was changed, but not set")
        expect([await a.ask.book('get', 1), await a.ask.book('list', 2)]).toEqual([1, 2])
        expect(await a.ask.seats()).toMatchObject([
          { value: { owners: ['get'] } },
          { value: { owners: ['get', 'list'] } },
        ])
      },
    ))

  test('are listed by id, in pages, and with the changes of the turn', () =>
    run(b, async world => {
      await world.a.ask.fill(2_500)
      const { a } = await world.restart()
      const ids = async (range: object): Promise<unknown[]> =>
        (await a.ask.list(range)).map(({ id }: { id: unknown }) => id)
      expect(await ids({ after: 8, before: 12 })).toEqual([9, 10, 11])
      expect(await ids({ reverse: true, limit: 2 })).toEqual(['0', 2_499])
      expect(await ids({ limit: Infinity, reverse: true })).toHaveLength(2_501)
      expect(await ids({})).toHaveLength(2_501)
      expect(await a.ask.change()).toEqual([
        undefined,
        2,
        'new',
        [
          { id: 2, value: 2 },
          { id: 3, value: 'new' },
          { id: 4, value: 4 },
        ],
      ])
    }))

  test('cannot be written by a readonly handler', () =>
    run(b, ({ a }) => expect(a.ask.write()).rejects.toThrow('a readonly handler changes nothing')))
})

describe('the life of a key', () => {
  test('it leaves memory after a minute, but not before its commit', async () => {
    const stops: number[] = []
    await run(script({}, { stopping: () => void stops.push(1) }), async ({ sim, a }) => {
      await a.ask.add(1)
      sim.store.isDown = true
      a.tell.add(1)
      await sim.sleep(200_000)
      expect(stops).toEqual([])
      sim.store.isDown = false
      await sim.sleep(130_000)
      expect([stops.length, await a.ask.add(1)]).toEqual([1, 3])
    })
  })

  test('started and stopping are transactions, and close waits for the last commit', () =>
    run(
      script(
        {},
        {
          started: (ctx: Ctx, why: string) => void ctx.state.log.push(why),
          stopping: (ctx: Ctx, why: string) => void ctx.state.log.push(why),
        },
      ),
      async world => {
        await world.a.ask.add(1)
        world.sim.store.delay = 500
        await world.sim.close()
        const { a } = await world.restart()
        expect((await a.ask.state()).log).toEqual(['spawned', 'stopped', 'spawned'])
      },
    ))

  test('a started hook that throws stores nothing, and the next message tries again', async () => {
    let tries = 0
    await run(
      script({}, { started: (ctx: Ctx) => (ctx.state.count++, tries++ === 0 && fail()) }),
      async ({ sim, a }) => {
        await expect(a.ask.add(1)).rejects.toThrow('broken')
        await sim.sleep(100)
        expect(await a.ask.add(1)).toBe(2)
      },
    )
  })

  test('after forget it is new, with a new started hook and a greater fencing token', async () => {
    const b = script(
      {
        keep: ctx => rows(ctx, 'lines').set(1, 1),
        forget,
        lines: ctx => rows(ctx, 'lines').list(),
        token: fencingToken,
      },
      { started: (ctx: Ctx) => void (ctx.state.held = 'started'), stopping: (ctx: Ctx) => void ctx.state.count++ },
    )
    await run(b, async ({ sim, a, group }) => {
      await Promise.all([a.ask.add(5), a.ask.keep()])
      const token = await a.ask.token()
      await a.ask.forget()
      expect(await Array.fromAsync(keysOf(group))).toEqual([])
      expect([await a.ask.state(), await a.ask.lines()]).toEqual([{ count: 0, log: [], held: 'started' }, []])
      expect(await a.ask.token()).toBeGreaterThan(token)
      await a.ask.forget()
      await sim.sleep(200_000)
      expect(await Array.fromAsync(keysOf(group))).toEqual([])
    })
  })

  test('a key at rest costs a simulation few steps', () =>
    simulate(
      1,
      async sim => {
        const a = (await open(sim, script())).at('a')
        await a.ask.add(1)
        await sim.sleep(7 * 86_400_000)
        expect(await a.ask.add(1)).toBe(2)
      },
      { steps: 5_000 },
    ))

  test('a started hook may forget its key', () =>
    run(script({}, { started: forget }), async ({ a }) => expect(await a.ask.add(1)).toBe(1)))

  test('upgrade runs when an older key wakes, and older code refuses the result', () =>
    run(script(), async first => {
      await first.a.ask.add(2)
      const without = await first.restart(script({}, { version: 2 }))
      await expect(without.a.ask.state()).rejects.toThrow("give version 2 of 'script' an upgrade")
      const upgrade = (from: number, old: { count: number }) => ({ count: old.count * 10, log: [from] })
      const newer = await without.restart(script({}, { version: 2, upgrade }))
      expect(await newer.a.ask.state()).toEqual({ count: 20, log: [1] })
      expect(await Array.fromAsync(keysOf(newer.group))).toMatchObject([{ version: 2 }])
      expect(await outcome((await newer.restart(script())).a.ask.add(1))).toBe('not-stored, ran: no')
    }))

  test('a live upgrade takes keys that are awake, and those at rest', () =>
    simulate(1, async sim => {
      const group = await sim.spawn(sharded(persistent(visits), { shards: 2, idle: 1_000 }))
      await group.at('resting').ask.add()
      await sim.sleep(3_000)
      await group.at('awake').ask.add()
      const { behaviors } = await sim.upgrade(new URL('../fixtures/upgrade/visits-2.ts', import.meta.url))
      expect(behaviors).toContainEqual({ name: 'visits', from: 1, to: 2 })
      expect([await group.at('awake').ask.add(), await group.at('resting').ask.add()]).toEqual([2, 2])
      expect((await Array.fromAsync(keysOf(group))).map(({ version }) => version)).toEqual([2, 2])
    }))

  test('a key that no store can hold fails its own calls', () =>
    run(script(), async ({ a, group }) => {
      const outcomes = ['x'.repeat(1_001), 'a\0'].map(key => outcome(group.at(key).ask.add(1)))
      expect(await Promise.all([...outcomes, a.ask.add(1)])).toEqual([
        'invalid-call, ran: no',
        'invalid-call, ran: no',
        1,
      ])
    }))

  test('a stored ref repeats an idempotent ask, also into a group with a name of its own', () => {
    let sleep: (ms: number) => Promise<void>
    const b = script(
      { keep: ctx => void (ctx.state.held = keyOf(ctx, 'b')), slow: () => sleep(500).then(() => 'done') },
      { options: { slow: { idempotent: true } } },
    )
    return run(
      b,
      async world => {
        await world.a.ask.keep()
        const { sim, a } = await world.restart()
        sleep = ms => sim.sleep(ms)
        sim.on('threadLost', () => {})
        const answer = outcome((await a.ask.state()).held.ask.slow())
        await sim.sleep(100)
        for (const thread of [1, 2]) sim.loseThread(thread)
        expect(await answer).toBe('done')
      },
      { name: 'renamed' },
    )
  })

  test('stored refs lead to their keys after a restart, also in a group that is not persistent', async () => {
    const heard: unknown[] = []
    const witness = witnessOf(heard)
    const b = script({
      keep: (ctx, ...refs: unknown[]) => void (ctx.state.held = refs),
      use({ state }) {
        const [key, group, plain] = state.held as [AnyKey, { at(key: string): AnyKey }, AnyKey]
        key.tell.add(1)
        group.at('c').tell.add(2)
        plain.tell.hear('plain')
      },
    })
    const other = script({}, {}, 'other')
    await run(b, async world => {
      const others = await open(world.sim, other)
      await world.a.ask.keep(others.at('b'), others, (await world.sim.spawn(sharded(witness, { shards: 1 }))).at('w'))
      const { sim, a } = await world.restart()
      await sim.spawn(sharded(witness, { shards: 1 }))
      await a.ask.use() // before the other persistent group is spawned
      const again = await open(sim, other)
      await sim.sleep(3_000)
      expect([(await again.at('b').ask.state()).count, (await again.at('c').ask.state()).count, heard]).toEqual([
        1,
        2,
        ['plain'],
      ])
    })
  })
})

describe('with other features', () => {
  test('timers, pipes, children and goroutines work, and their results are stored', async () => {
    const answer = goroutine(import.meta, 'answer', async () => 'goroutine')
    const witness = witnessOf([])
    const b = script({
      async all(ctx) {
        ctx.after(10, 'note', 'timer')
        ctx.pipe(Promise.resolve('pipe'), 'note')
        ctx.state.log.push(await ctx.spawn(witness).ask.hear('child'), await ctx.go(answer()).done)
      },
    })
    await run(b, async world => {
      await world.a.ask.all()
      await world.sim.sleep(1_000)
      expect((await (await world.restart()).a.ask.state()).log.toSorted()).toEqual([
        'child',
        'goroutine',
        'pipe',
        'timer',
      ])
    })
  })

  test('a tell from a callback outside turns is dropped if the callback then changes the state', async () => {
    let callback: () => void
    const b = script({
      arm(ctx) {
        const to = keyOf(ctx, 'b')
        callback = () => (to.tell.add(1), ctx.state.count--)
      },
    })
    await run(b, async world => {
      const faults: unknown[] = []
      world.sim.on('fault', fault => void faults.push(fault))
      await world.a.ask.arm()
      callback()
      await world.sim.sleep(500)
      const { a, group } = await world.restart()
      expect([(await a.ask.state()).count, (await group.at('b').ask.state()).count, faults.length]).toEqual([0, 0, 1])
    })
  })

  test('a tell from a callback arrives although its key has left memory and woken again', async () => {
    let callback: () => void
    const arm = (ctx: Ctx): void => {
      const to = keyOf(ctx, 'b')
      callback = () => to.tell.add(1)
      ctx.state.count++
    }
    await run(script({ arm }), async ({ sim, a, group }) => {
      await a.ask.arm()
      await sim.sleep(180_000)
      await a.ask.add(1)
      callback()
      await sim.sleep(500)
      expect((await group.at('b').ask.state()).count).toBe(1)
    })
  })

  test("one key hears another's events", () => {
    const b = script({
      listen: ctx => changed.follow(ctx, keyOf(ctx, 'b'), 'note'),
      emit: (ctx, value: number) => changed.emit(ctx, value),
    })
    return run(b, async ({ sim, a, group }) => {
      await a.ask.listen()
      await sim.sleep(100)
      await group.at('b').ask.emit(7)
      await sim.sleep(100)
      expect((await a.ask.state()).log).toEqual([7])
    })
  })

  test('a wrapper inside keeps its state, and a singleton starts without a message', async () => {
    const counted = wrapper(import.meta, {
      name: 'counted',
      state: () => ({ calls: 0 }),
      around: (ctx, call, next) => (ctx.state.calls++, next(call)),
      handlers: { calls: ctx => ctx.state.calls },
    })
    const b = persistent(counted(script({}, { started: (ctx: Ctx) => void ctx.state.count++ })))
    await simulate(1, async first => {
      await ((await first.spawn(singleton(b))) as AnyKey).ask.add(10)
      const second = first.restart()
      await second.spawn(singleton(b))
      await second.sleep(2_000)
      const one = (await second.restart().spawn(singleton(b))) as AnyKey
      expect([await one.ask.calls(), await one.ask.add(0)]).toEqual([1, 13])
      expect(() => counted(b)).toThrow('persistent(counted(…))')
    })
  })

  test('what cannot work is refused with the reason', () =>
    simulate(1, async sim => {
      sim.on('spawnFailed', () => {})
      expect(() => persistent(script({}, { options: { add: { interleave: true } } }))).toThrow("'add' interleaves")
      expect(() => persistent(persistent(script()))).toThrow('is persistent already')
      expect(() => pool(persistent(script()))).toThrow('stored by its key')
      await expect(sim.spawn(sharded(persistent(script()), { name: 'x'.repeat(251) }))).rejects.toThrow('250 bytes')
      expect(() => persistent(pool(script()) as never)).toThrow('has a host already')
      expect(() => persistent(sharded(script()) as never)).toThrow('has a host already')
      await expect(sim.spawn(persistent(script()), undefined, { name: 'one' })).rejects.toThrow(
        'singleton(persistent(…))',
      )
      const plain = await sim.spawn(
        sharded(script({ forget }, { supervision: { onFault: 'resume' } }, 'plain'), { shards: 1 }),
      )
      sim.on('fault', () => {})
      await expect((plain.at('a') as AnyKey).ask.forget()).rejects.toThrow('needs the ctx of a persistent actor')
      expect(() => plain.at('a').with({ idempotencyKey: 'k' })).toThrow('would run a repeated call again')
      expect(() => keysOf(plain)).toThrow("'plain' is not a persistent group")
    }))
})

describe('idempotency keys', () => {
  test('a call runs once, and its value or refusal is repeated for 7 days, also after a crash', () =>
    run(
      script({
        refuse(ctx) {
          throw new Refusal('no', ++ctx.state.count)
        },
        who: ctx => [ctx.caller?.who, ++ctx.state.count],
      }),
      async world => {
        const calls = (a: AnyKey): Promise<unknown[]> => {
          const once = a.with({ idempotencyKey: 'k' })
          const refused = once.ask.refuse().catch((error: Refusal) => error.data)
          return Promise.all([
            refused,
            once.ask.add(10),
            once.ask.add(10),
            once.with({ caller: user({ name: 'ann' }) }).ask.who(),
          ])
        }
        const first = [1, 11, 11, [{ name: 'ann' }, 12]]
        expect(await calls(world.a)).toEqual(first)
        const { sim, a } = await world.restart()
        await sim.sleep(6.9 * 86_400_000)
        expect(await calls(a)).toEqual(first)
        await sim.sleep(0.2 * 86_400_000)
        expect(await a.with({ idempotencyKey: 'k' }).ask.add(10)).toBe(22)
      },
    ))

  test('a key with more receipts than a claim loads still knows them all', () =>
    run(script(), async world => {
      const all = (a: AnyKey, count: number) =>
        Promise.all(
          Array.from({ length: count }, (_, n) => a.with({ idempotencyKey: `k${n}`, deadline: 60_000 }).ask.add(1)),
        )
      const first = await all(world.a, 80)
      expect(await all((await world.restart()).a, 81)).toEqual([...first, 81])
    }))

  test('a fault leaves no receipt, and tells count once, too', async () => {
    let tries = 0
    const b = script({
      flaky: ctx => (tries++ === 0 ? fail() : ++ctx.state.count),
      tell: ctx => keyOf(ctx, 'a').with({ idempotencyKey: 't' }).tell.add(10),
    })
    await run(b, async ({ sim, a, group }) => {
      const once = a.with({ idempotencyKey: 't' })
      expect([await outcome(once.ask.flaky()), await once.ask.flaky(), await once.ask.flaky()]).toEqual([
        'fault, ran: yes',
        1,
        1,
      ])
      await Promise.all([group.at('b').ask.tell(), group.at('c').ask.tell()])
      once.tell.add(10)
      await sim.sleep(1_000)
      expect((await a.ask.state()).count).toBe(11)
    })
  })

  test('a deferred reply is repeated once it is given, and one that cannot be stored is in doubt', () =>
    run(
      script({
        slow(ctx) {
          const reply = ctx.later()
          ctx.after(1_000, 'answer', reply, ++ctx.state.count)
          return reply
        },
        answer: (_ctx, reply: Later<number>, value: number) => reply.resolve(value),
        stream: ctx => (ctx.state.count++, ctx.channel()),
      }),
      async world => {
        const once = world.a.with({ idempotencyKey: 'k' })
        expect(await Promise.all([once.ask.slow(), outcome(once.ask.slow())])).toEqual([1, 'in-doubt, ran: yes'])
        await once.ask.stream()
        const again = (await world.restart()).a.with({ idempotencyKey: 'k' })
        expect([await again.ask.slow(), await outcome(again.ask.stream()), await again.ask.add(0)]).toEqual([
          1,
          'in-doubt, ran: yes',
          2,
        ])
      },
    ))
})
