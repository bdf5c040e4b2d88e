// A key whose store is slow, has lost commits, or knows another owner.
import { behavior, createSystem, Refusal, wrapper } from '@troupe/actors'
import { forget, importActors, keysOf, persistent, remind, rows } from '@troupe/actors/persistent'
import type { Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { type Activation, activationOf, receiver } from '../../../actors/test/fixtures/activation-access.ts'
import { storeOf } from '../../../actors/test/fixtures/store-access.ts'
import { type AnyKey, type Ctx, outcome, run, script, witnessOf } from './script.ts'

const A = { group: 'script', key: 'a' }
const NOT_STORED = 'not-stored, ran: no'
const claimElsewhere = (sim: Simulation): Promise<unknown> => storeOf(sim).send({ kind: 'claim', ...A })
const lines = (ctx: Ctx) => rows<number, number>(ctx, 'lines')
const withRows = {
  set: (ctx: Ctx, id: number) => lines(ctx).set(id, id),
  get: (ctx: Ctx, id: number) => lines(ctx).get(id),
  ids: async (ctx: Ctx) => (await lines(ctx).list()).map(({ id }) => id),
  forget: (ctx: Ctx) => forget(ctx),
}

describe('another owner', () => {
  test('stores a key that was only read here: the next read shows it, and nothing else starts the key again', () => {
    const starts: string[] = []
    return run(script({}, { started: (_ctx: Ctx, why: string) => void starts.push(why) }), async ({ sim, a }) => {
      for (let reads = 0; reads < 3; reads++) expect((await a.ask.state()).count).toBe(0)
      expect(starts).toHaveLength(1)
      await storeOf(sim).send({ kind: 'commit', ...A, epoch: 0, version: 1, state: '{"count":7,"log":[]}' })
      expect((await a.ask.state()).count).toBe(7)
    })
  })

  test('fails the turns that ran ahead, makes dead letters of their tells, and is logged once', () =>
    run(script(), async ({ sim, a }) => {
      const reports: string[] = []
      sim.on('log', ({ text }) => reports.push(text)).on('deadLetter', ({ method }) => reports.push(method))
      await a.ask.add(1)
      await claimElsewhere(sim)
      sim.store.delay = 200
      const first = outcome(a.ask.add(10))
      await sim.sleep(50)
      a.tell.add(100)
      expect([await outcome(a.ask.add(1_000)), await first]).toEqual([NOT_STORED, NOT_STORED])
      expect(await a.ask.add(1)).toBe(2)
      expect(reports.toSorted()).toEqual(['add', 'it reads its state again: the key has another owner'])
    }))

  test('keeps the stopping hook of the old one from sending', () => {
    const heard: unknown[] = []
    let witness: AnyKey
    const meet = (_ctx: Ctx, ref: AnyKey): void => void (witness = ref)
    return run(script({ meet }, { stopping: () => witness.tell.hear('stopping') }), async ({ sim, a }) => {
      await a.ask.meet(await sim.spawn(witnessOf(heard)))
      await a.ask.add(1)
      await claimElsewhere(sim)
      await outcome(a.ask.add(1))
      expect([await a.ask.add(1), heard]).toEqual([2, []])
    })
  })
})

describe('after the store has lost commits', () => {
  test('a row that was lost is not reported as absent', () =>
    run(script(withRows), async ({ sim, a }) => {
      const restore = sim.store.backup()
      await a.ask.set(1)
      restore()
      const message = expect.stringContaining('the store has lost')
      await expect(a.ask.get(1)).rejects.toMatchObject({ code: 'not-stored', ran: 'no', message })
    }))

  test('a turn that was under way fails, and stores nothing', () => {
    const gate = Promise.withResolvers<void>()
    const slow = async (ctx: Ctx): Promise<number> => (await gate.promise, (ctx.state.count += 100))
    return run(script({ slow }), async ({ sim, a, faults }) => {
      await a.ask.add(1)
      const restore = sim.store.backup()
      await a.ask.add(10)
      await storeOf(sim).send({ kind: 'commit', ...A, key: 'b', epoch: 0, state: '1' })
      const answer = outcome(a.ask.slow())
      await sim.sleep(50)
      restore()
      await storeOf(sim).send({ kind: 'claim', ...A, key: 'b' })
      await sim.sleep(50)
      gate.resolve()
      expect([await answer, await a.ask.add(1), faults]).toEqual([NOT_STORED, 2, []])
    })
  })

  test.each([true, false])('a slow check of the old state does not disturb the next start (it fits: %s)', fits => {
    const gate = Promise.withResolvers<boolean>()
    let [isSlow, starts] = [true, 0]
    const schema = z.object({}).refine(async () => !isSlow || (await gate.promise))
    return run(script(), async first => {
      await first.a.ask.add(1)
      const { sim, a, faults } = await first.restart(script({}, { schema, started: () => void starts++ }))
      const restore = sim.store.backup()
      await storeOf(sim).send({ kind: 'commit', ...A, key: 'b', epoch: 0, state: '1' })
      const waiting = a.ask.add(1)
      await sim.sleep(50)
      isSlow = false
      restore()
      await storeOf(sim).send({ kind: 'claim', ...A, key: 'b' })
      expect(await waiting).toBe(2)
      gate.resolve(fits)
      await sim.sleep(50)
      expect([await a.ask.add(1), starts, faults]).toEqual([3, 1, []])
    })
  })

  test('a started hook that finds out runs again before any message', () => {
    let restoreOnce: (() => void) | undefined
    async function started(ctx: Ctx): Promise<void> {
      restoreOnce?.()
      restoreOnce = undefined
      await lines(ctx)
        .get(1)
        .catch(() => {})
    }
    return run(script({}, { started }), async ({ sim, a }) => {
      await a.ask.add(1)
      const restore = sim.store.backup()
      await a.ask.add(10)
      await sim.sleep(180_000)
      restoreOnce = restore
      expect((await a.ask.state()).count).toBe(1)
    })
  })

  test('an import says so', () => {
    const b = script()
    return run(b, async ({ sim }) => {
      const restore = sim.store.backup()
      const actors = [{ key: 'b', state: { count: 1, log: [] }, version: 1, timers: [] }]
      await importActors(sim, persistent(b), actors)
      restore()
      await expect(importActors(sim, persistent(b), actors)).rejects.toThrow('the store has lost')
    })
  })
})

describe('turns that share a commit', () => {
  test('keep their rows, and a forget among them drops only what came before', () => {
    const alarm = (ctx: Ctx): void => remind(ctx, 'add', { in: 1_000 }, 100)
    return run(script({ ...withRows, alarm }), async ({ sim, a }) => {
      for (let round = 0; round < 2; round++) {
        await a.ask.set(9)
        sim.store.delay = 100
        await Promise.all([a.ask.add(1), a.ask.set(1), a.ask.alarm(), a.ask.forget(), a.ask.set(2), a.ask.set(3)])
      }
      await sim.sleep(5_000)
      expect([await a.ask.ids(), (await a.ask.state()).count]).toEqual([[2, 3], 0])
    })
  })

  test('keep a refusal a refusal', () => {
    const refuse = (ctx: Ctx): never => {
      throw new Refusal('full', ++ctx.state.count)
    }
    return run(script({ refuse }), ({ a }) => expect(a.ask.refuse()).rejects.toMatchObject({ code: 'full', data: 1 }))
  })
})

describe('what is written', () => {
  test('nothing, by a turn that changes nothing or forgets a key that was never stored', () => {
    const alarmAndForget = (ctx: Ctx): void => (remind(ctx, 'add', { in: 1 }, 1), forget(ctx))
    return run(script({ alarmAndForget }), async ({ sim, a }) => {
      await a.ask.alarmAndForget()
      expect(sim.store.commits).toBe(0)
      for (const by of [1, 0, 0]) await a.ask.add(by)
      expect(sim.store.commits).toBe(1)
    })
  })

  test('the key, if it has only rows', () =>
    run(script(withRows), async ({ a, group }) => {
      await a.ask.set(1)
      expect(await Array.fromAsync(keysOf(group))).toMatchObject([{ key: 'a' }])
    }))

  test('nothing, by a timer from before forget; a fault ends only the timers of its turn', () => {
    const time = (ctx: Ctx, by: number): void => {
      ctx.after(500, 'add', by)
      if (by === 100) throw new Error('broken')
    }
    return run(script({ ...withRows, time }), async ({ sim, a }) => {
      await Promise.all([a.ask.time(1), a.ask.forget(), a.ask.time(10), outcome(a.ask.time(100))])
      await sim.sleep(1_000)
      expect((await a.ask.state()).count).toBe(10)
    })
  })
})

describe('mistakes', () => {
  test.each<[string, (ctx: Ctx) => unknown]>([
    ["a table's name", ctx => rows(ctx, 'a/b')],
    ['limit is -1', ctx => lines(ctx).list({ limit: -1 })],
    ['id is NaN', ctx => remind(ctx, 'add', { in: 1, id: Number.NaN })],
    ['cron is 5', ctx => remind(ctx, 'add', { cron: 5 as never, zone: 'UTC' })],
  ])('are named: %s', (message, mistake) =>
    run(script({ mistake }), ({ a }) => expect(a.ask.mistake()).rejects.toThrow(message)),
  )

  test('persistent takes a behavior', () => {
    expect(() => persistent(behavior as never)).toThrow('persistent(…)')
  })

  test('a system without a store says how to get one', async () => {
    await using system = await createSystem({ threads: 0 })
    await expect(system.spawn(sharded(persistent(script())))).rejects.toThrow('give createSystem a `dataDir`')
  })

  test('an async upgrade is reported as a fault, and leaves the state', () =>
    run(script(), async first => {
      await first.a.ask.add(1)
      const second = await first.restart(script({}, { version: 2, upgrade: async (_: number, old: unknown) => old }))
      await expect(second.a.ask.add(1)).rejects.toThrow('upgrade returned a promise')
      await second.sim.sleep(100)
      expect(second.faults[0]).toMatch(/^started: /)
      expect(await (await second.restart(script())).a.ask.add(1)).toBe(2)
    }))

  test('a stored ref into a group that nobody has spawned names that group', () =>
    run(script(), async ({ sim, a }) => {
      const state = '{"count":0,"log":[{"$ref":["carts","k","unknown proxy","cart"]}]}'
      await storeOf(sim).send({ kind: 'commit', ...A, epoch: 0, version: 1, state })
      await expect(a.ask.state()).rejects.toThrow("a stored ref leads to 'carts'")
    }))
})

test('the late work of a turn that was taken back is logged once', () => {
  const gate = Promise.withResolvers<void>()
  const leak = (_ctx: Ctx, to: AnyKey): never => {
    void gate.promise.then(() => [to.tell.hear(1), to.tell.hear(2)])
    throw new Error('broken')
  }
  return run(script({ leak }), async ({ sim, a }) => {
    const logs: string[] = []
    sim.on('log', ({ text }) => logs.push(text))
    await outcome(a.ask.leak(await sim.spawn(witnessOf([]))))
    gate.resolve()
    await sim.sleep(100)
    expect(logs).toEqual([expect.stringContaining('has left work running')])
  })
})

test('a turn that defers its reply may ask with plain values, and with the reply of another call', () => {
  const defer = (ctx: Ctx, to: AnyKey, earlier?: unknown): unknown => {
    const reply = ctx.later<string>()
    void to.ask.hear([null, 1, earlier])
    ctx.after(10, 'answer', reply)
    return reply
  }
  const first = (ctx: Ctx, next: AnyKey, to: AnyKey): unknown => {
    const reply = ctx.later<string>()
    ctx.after(10, 'second', next, to, reply)
    return reply
  }
  const b = script({
    defer,
    first,
    second: async (_ctx, next: AnyKey, to: AnyKey, reply) => reply.resolve(await next.ask.defer(to, reply)),
    answer: (_ctx, reply) => reply.resolve('done'),
  })
  return run(b, async ({ sim, a, group, faults }) => {
    const witness = await sim.spawn(witnessOf([]))
    a.tell.defer(witness)
    expect([await a.ask.first(group.at('b'), witness), faults]).toEqual(['done', []])
  })
})

describe('a node whose lease runs out', () => {
  function setLease(sim: Simulation, leased: boolean): void {
    Object.assign((receiver(sim).core.platform as unknown as { world: object }).world, { leased })
  }

  test('while it claims a key does not start it, and reads it again with its next lease', () => {
    const counts: number[] = []
    return run(script({}, { started: (ctx: Ctx) => void counts.push(ctx.state.count) }), async ({ sim, a }) => {
      await sim.sleep(500)
      sim.store.delay = 200
      const answer = a.ask.add(1)
      await sim.sleep(150)
      setLease(sim, false)
      await storeOf(sim).send({ kind: 'commit', ...A, epoch: 0, version: 1, state: '{"count":7,"log":[]}' })
      const stored = await storeOf(sim).peek(A)
      await sim.sleep(1_000)
      expect([counts, await storeOf(sim).peek(A)]).toEqual([[], stored])
      setLease(sim, true)
      expect([await answer, counts]).toEqual([8, [7]])
    })
  })
})

test('a key that wakes when the store has lost commits reads what is left', () =>
  run(script(), async ({ sim, a }) => {
    await a.ask.add(1)
    const restore = sim.store.backup()
    await a.ask.add(10)
    await sim.sleep(180_000)
    restore()
    expect(await a.ask.add(1)).toBe(2)
  }))

test('a readonly handler stores nothing, even if it changes the state', () =>
  run(script({ peek: ctx => ctx.state.count++ }, { options: { peek: { readonly: true } } }), async ({ sim, a }) => {
    await outcome(a.ask.peek())
    expect(sim.store.commits).toBe(0)
  }))

test('a started hook that is cut off stores nothing when it ends after all', () => {
  const gate = Promise.withResolvers<void>()
  const started = (ctx: Ctx): Promise<void> => (ctx.state.count++, gate.promise)
  return run(script({}, { started }), async ({ sim, a }) => {
    await expect(a.with({ deadline: 120_000 }).ask.state()).rejects.toThrow('could not start')
    gate.resolve()
    await sim.sleep(100)
    expect(sim.store.commits).toBe(0)
  })
})

test('a state with one wrapper is refused by code with two', () => {
  const layer = (name: string) =>
    wrapper(import.meta, { name, state: () => 0, around: (_ctx, call, next) => next(call) })
  const once = layer('inner')(script())
  return run(
    once,
    async first => {
      await first.a.ask.add(1)
      const { a } = await first.restart(layer('outer')(once))
      await expect(a.ask.state()).rejects.toThrow('fewer wrappers')
    },
    { name: 'script' },
  )
})

describe('work beside the turns of a key, as that of a workflow', () => {
  let activation: Activation
  const b = script({ expose: ctx => void (activation = activationOf(ctx)) })

  test('learns that the key is lost, and can store nothing more', () =>
    run(b, async ({ sim, a }) => {
      const logs: string[] = []
      sim.on('log', ({ text }) => logs.push(text))
      await a.ask.expose()
      for (const why of ['first', 'second']) activation.lose(why)
      expect(activation.data.signal.aborted).toBe(true)
      expect(() => activation.data.transact(() => {})).toThrow('has ended')
      await new Promise(resolve => activation.data.afterCommit(resolve))
      await sim.sleep(100)
      expect(logs).toEqual(['it reads its state again: first'])
    }))

  test('is taken back with the transaction that it has joined', () =>
    run(b, async ({ a }) => {
      await a.ask.expose()
      const failing = (): never => {
        activation.data.transact(() => activation.data.setRow('row', '1'))
        activation.data.afterCommit(dropped.resolve)
        throw new Error('broken')
      }
      const dropped = Promise.withResolvers<unknown>()
      expect(() => activation.data.transact(failing)).toThrow('broken')
      expect([await dropped.promise, await activation.data.readRow('row')]).toMatchObject([
        { code: 'not-stored' },
        null,
      ])
    }))

  test('keeps the key in memory until it lets go', () =>
    run(b, async ({ sim, a }) => {
      await a.ask.expose()
      const release = activation.data.keepAwake()
      await sim.sleep(180_000)
      expect(activation.isEnded).toBe(false)
      release()
      await sim.sleep(180_000)
      expect(activation.isEnded).toBe(true)
    }))
})

test('a repeated call whose receipt the store has lost runs on the state that is left', () =>
  run(script(), async ({ sim, a }) => {
    await a.ask.add(1)
    const restore = sim.store.backup()
    const once = a.with({ idempotencyKey: 'k' })
    await once.ask.add(10)
    restore()
    expect([await once.ask.add(10), (await a.ask.state()).count]).toEqual([11, 11])
  }))
