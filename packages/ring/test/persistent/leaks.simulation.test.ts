// Nothing leaks out of a persistent actor's transaction: no work of a turn that was taken back, and no early answer.
import { behavior, codec, goroutine, type Later, offload, Refusal, wrapper } from '@troupe/actors'
import { rows } from '@troupe/actors/persistent'
import { groupOf } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { type AnyKey, type Ctx, outcome, run, script, witnessOf } from './script.ts'

const fail = (): never => {
  throw new Error('broken')
}
const keyOf = (ctx: Ctx, key: string): AnyKey => groupOf(ctx).at(key)

describe('work that outlives a turn that was taken back', () => {
  let sleep: (ms: number) => Promise<void>
  /** Runs `rest` one second after the turn has faulted. */
  const faultBefore = (rest: () => void): Promise<unknown> =>
    Promise.all([sleep(10).then(fail), sleep(1_000).then(rest)])
  const pay = (ctx: Ctx, witness?: AnyKey): Promise<unknown> => {
    const to = keyOf(ctx, 'b')
    ctx.state.count -= 5
    return faultBefore(() => (to.tell.add(5), witness?.tell.hear('paid')))
  }
  const wait = (): Promise<void> => sleep(2_000)

  test.each([
    ['resume', 'state'],
    ['resume', 'wait'],
    ['restart', 'wait'],
    ['stop', 'wait'],
  ])('sends no tell (onFault: %s, next: %s)', async (onFault, next) => {
    await run(script({ pay, wait }, { supervision: { onFault } }), async ({ sim, a, group }) => {
      const heard: unknown[] = []
      sleep = ms => sim.sleep(ms)
      expect(await outcome(a.ask.pay(await sim.spawn(witnessOf(heard))))).toBe('fault, ran: yes')
      await sim.sleep(200)
      await a.ask[next]()
      await sim.sleep(3_000)
      expect([(await a.ask.state()).count, (await group.at('b').ask.state()).count, heard]).toEqual([0, 0, []])
    })
  })

  test('sends no tell after a started hook', () => {
    const started = (ctx: Ctx): unknown => ctx.self.id.endsWith('/a') && pay(ctx)
    return run(script({}, { started }), async ({ sim, a, group }) => {
      sleep = ms => sim.sleep(ms)
      await expect(a.ask.state()).rejects.toThrow('broken')
      await sim.sleep(3_000)
      expect((await group.at('b').ask.state()).count).toBe(0)
    })
  })

  const passing = wrapper(import.meta, { name: 'passing', state: () => 0, around: (_ctx, call, next) => next(call) })
  test.each(['bare', 'wrapped'])('changes nothing, also during a later turn: %s', async how => {
    const codes: unknown[] = []
    const change = (ctx: Ctx): Promise<unknown> => {
      const [{ state }, lines] = [ctx, rows(ctx, 'lines')]
      return faultBefore(() => {
        state.count++
        for (const step of [() => ctx.state.count++, () => lines.set(1, 1), () => ctx.after(1, 'add', 1)]) {
          try {
            step()
          } catch (error) {
            codes.push((error as { code: string }).code)
          }
        }
      })
    }
    const b = script({ change, wait, lines: ctx => rows(ctx, 'lines').list() })
    await run(how === 'bare' ? b : (passing(b) as never), async ({ sim, a }) => {
      sleep = ms => sim.sleep(ms)
      await outcome(a.ask.change())
      await a.ask.wait()
      await sim.sleep(100)
      expect([(await a.ask.state()).count, await a.ask.lines()]).toEqual([0, []])
      expect(codes).toEqual(['turn-ended', 'turn-ended', 'turn-ended'])
    })
  })

  const report = goroutine(import.meta, 'report', (_ctx, to: AnyKey) =>
    sleep(2_000).then(() => to.tell.hear('goroutine')),
  )
  const reporter = behavior(import.meta, {
    name: 'reporter',
    state: (to: AnyKey) => ({ to }),
    started: ({ state }) => sleep(1_000).then(() => state.to.tell.hear('child')),
    handlers: {},
  })
  test('is reported if it is a child or a goroutine that sends before it has stopped', () => {
    const b = script({
      async start(ctx, witness: AnyKey) {
        ctx.go(report(witness))
        ctx.spawn(reporter, witness)
        await sleep(10).then(fail)
      },
    })
    return run(b, async ({ sim, a }) => {
      const heard: unknown[] = []
      sleep = ms => sim.sleep(ms)
      const logs: string[] = []
      sim.on('log', ({ text }) => logs.push(text))
      expect(await outcome(a.ask.start(await sim.spawn(witnessOf(heard))))).toBe('fault, ran: yes')
      await sim.sleep(3_000)
      expect(heard).toEqual(['child', 'goroutine'])
      expect(logs).toEqual([expect.stringContaining('what it sends to other actors stays')])
    })
  })

  test('leaves the work of other turns alone', () => {
    const credit = (ctx: Ctx): void => (keyOf(ctx, 'b').tell.add(1), void ctx.state.count--)
    const b = script({
      credit,
      async before(ctx) {
        void sleep(500).then(() => keyOf(ctx, 'a').tell.credit())
        ctx.pipe(sleep(600), 'credit')
        await sleep(1)
      },
      async faulty(ctx) {
        await rows(ctx, 'lines').get(1)
        await pay(ctx)
      },
      after: ctx => sleep(2_000).then(() => credit(ctx)),
    })
    return run(b, async ({ sim, a, group }) => {
      sleep = ms => sim.sleep(ms)
      await a.ask.before()
      await outcome(a.ask.faulty())
      await sim.sleep(700)
      await Promise.all([a.ask.after(), a.ask.credit()])
      await sim.sleep(3_000)
      expect([(await a.ask.state()).count, (await group.at('b').ask.state()).count]).toEqual([-4, 4])
    })
  })

  const slowly = offload(import.meta, 'slowly', () => sleep(1_000).then(() => 'done'))
  test('includes its own offloaded calls, but not one that an earlier turn makes meanwhile', () => {
    const results: unknown[] = []
    const offloading = (ctx: Ctx): Promise<unknown> => outcome(ctx.run(slowly)).then(result => results.push(result))
    const b = script({
      before: ctx => void sleep(100).then(() => offloading(ctx)),
      faulty: ctx => Promise.all([offloading(ctx), sleep(200).then(fail)]),
    })
    return run(b, async ({ sim, a }) => {
      sleep = ms => sim.sleep(ms)
      await a.ask.before()
      await outcome(a.ask.faulty())
      await sim.sleep(3_000)
      expect(results).toEqual([expect.stringMatching(/^(aborted|turn-ended)/), 'done'])
    })
  })
})

describe('a deferred reply', () => {
  const answer = goroutine(import.meta, 'answer', async (_ctx, reply: Later<string>) => reply.resolve('done'))
  const helper = script({ answer: (_ctx, [reply]: Set<Later<string>>) => reply!.resolve('done') }, {}, 'helper')
  const child = behavior(import.meta, {
    name: 'child',
    state: (reply: Later<string>) => ({ reply }),
    started: ctx => ctx.state.reply.resolve('done'),
    handlers: {},
  })
  class Envelope {
    readonly #reply: Later<string>
    constructor(reply: Later<string>) {
      this.#reply = reply
    }
    open(): Later<string> {
      return this.#reply
    }
  }
  codec(Envelope, {
    name: 'envelope',
    pack: envelope => envelope.open(),
    unpack: reply => new Envelope(reply as Later<string>),
  })
  let ofModule: { readonly ref: AnyKey; readonly channel: ReturnType<Ctx['channel']> }
  const ways: Record<string, (ctx: Ctx, reply: Later<string>, to: AnyKey) => unknown> = {
    ask: (_ctx, reply, to) => to.ask.answer(new Set([reply])),
    'ask, in a class': (_ctx, reply, to) => to.ask.answer(new Envelope(reply)),
    "ask, by the module's ref": (_ctx, reply) => ofModule.ref.ask.answer(new Set([reply])),
    send: (ctx, reply) => ctx.channel().send({ reply }),
    'send, in a select': (ctx, reply) => ctx.channel().sending(reply),
    "send, on the module's channel": (_ctx, reply) => ofModule.channel.trySend(reply),
    timer: (ctx, reply) => ctx.after(0, 'handOut', reply),
    callback: (_ctx, reply) => Promise.resolve().then(() => ofModule.channel.send(reply)),
    spawn: (ctx, reply) => ctx.spawn(child, reply),
    go: (ctx, reply) => ctx.go(answer(reply)),
    tell: (_ctx, reply, to) => to.tell.answer(new Set([reply])),
  }
  const b = script({
    handOut: (_ctx, reply) => void ofModule.channel.trySend(reply),
    pass(ctx, how: string, to: AnyKey) {
      const reply = ctx.later<string>()
      ctx.state.count++
      ways[how]!(ctx, reply, to)
      return reply
    },
  })

  const REFUSED = Object.keys(ways).filter(how => /^(ask|spawn|go|send)/.test(how))
  test.each(REFUSED)('is refused where it would leave before the commit: %s', async how => {
    await run(
      b,
      async ({ sim, a }) => {
        const to = await sim.spawn(helper)
        ofModule = { ref: to, channel: sim.channel() }
        await expect(a.ask.pass(how, to)).rejects.toThrow(
          `${how.split(',')[0]}: the reply of ctx.later() could be given before`,
        )
        expect([(await a.ask.state()).count, await a.ask.pass('tell', to)]).toEqual([0, 'done'])
      },
      {},
      how.includes('module') ? 0 : 2,
    )
  })

  test.each([
    ['timer', []],
    ['callback', [expect.stringContaining('before its turn was stored')]],
  ])('waits for the commit, or is reported once: %s', (how, reports) =>
    run(
      b,
      async ({ sim, a }) => {
        const logs: string[] = []
        sim.on('log', ({ text }) => logs.push(text))
        ofModule = { ref: a, channel: sim.channel({ capacity: 1 }) }
        for (let n = 0; n < 20; n++) {
          void ofModule.channel.receive().then(({ value }) => (value as Later<string>).resolve('done'))
          expect(await a.ask.pass(how, a)).toBe('done')
        }
        expect(logs).toEqual(reports)
      },
      {},
      0,
    ),
  )
})

test("a refusal with ran: 'no' waits for the turns whose state it may show", () => {
  const b = script({
    refuse(ctx) {
      if (ctx.state.count > 0) throw new Refusal('busy', ctx.state.count++, { ran: 'no' })
    },
  })
  return run(b, async ({ sim, a }) => {
    const shown: unknown[] = []
    const refuse = (): Promise<unknown> => a.ask.refuse().catch(({ data, ran }: Refusal) => shown.push([data, ran]))
    await refuse() // It returns, so that it is known to be synchronous.
    await a.ask.add(1)
    sim.store.isDown = true
    const calls = [a.ask.add(10), refuse()]
    await sim.sleep(1_000)
    expect(shown).toEqual([])
    sim.store.isDown = false
    await Promise.all(calls)
    expect([...shown, (await a.ask.state()).count]).toEqual([[11, 'no'], 11])
  })
})
