// A rollback takes back exactly its own turn, and a change outside turns is stored or reported.
import { event, goroutine } from '@troupe/actors'
import { transaction } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { type AnyKey, type Ctx, run, script, witnessOf, type World } from './script.ts'

type Code = (ctx: Ctx, ...args: any[]) => unknown
interface Stage extends World {
  readonly logs: string[]
  /** Runs the code in a turn that succeeds. */
  turn(code: Code, ...args: unknown[]): Promise<unknown>
  /** Waits for all work, and returns what the key has noted. */
  notes(key?: string): Promise<unknown[]>
}

let handler: Code
let sleep: (ms: number) => Promise<void>
const fail = (): never => {
  throw new Error('broken')
}
const news = event<string>('news')
const subject = script({
  run: (ctx, ...args) => void handler(ctx, ...args),
  awaited: ctx => handler(ctx),
  slow: (ctx, ...args) =>
    sleep(1)
      .then(() => (handler(ctx, ...args), sleep(100)))
      .then(fail),
})
const selfOf = (ctx: Ctx): AnyKey => ctx.self
const stage = (play: (stage: Stage) => Promise<unknown>, threads = 0): Promise<void> =>
  run(
    subject,
    async world => {
      const logs: string[] = []
      sleep = ms => world.sim.sleep(ms)
      world.sim.on('log', ({ text }) => logs.push(text))
      const turn: Stage['turn'] = (code, ...args) => ((handler = code), world.a.ask.run(...args))
      const notes: Stage['notes'] = (key = 'a') =>
        sleep(2_000).then(async () => (await world.group.at(key).ask.state()).log)
      await turn(() => {}) // From here on, the handler is known to be synchronous.
      await play({ ...world, logs, turn, notes })
    },
    {},
    threads,
  )

/** Each runs the code in a turn that is rolled back. The last two stay open for 100 ms. */
const ROLLBACKS: Record<string, (stage: Stage, code: Code, ...args: unknown[]) => Promise<unknown>> = {
  'a synchronous fault': (it, code, ...args) => it.turn((...all) => (code(...all), fail()), ...args).catch(() => {}),
  'a later fault': ({ a }, code, ...args) => ((handler = code), a.ask.slow(...args).catch(() => {})),
  'a failed transaction'({ sim, a }, code, ...args) {
    handler = code
    const work = (held: any): Promise<never> => held.ask.run(...args).then(() => sleep(100).then(fail))
    return transaction(sim, [a as never], work).catch(() => {})
  },
}

describe.for(Object.entries(ROLLBACKS))('%s', ([, rollBack]) => {
  test.for([0, 2])('drops the tells through refs of the module, unlike a commit; threads: %i', threads =>
    stage(async it => {
      const heard: unknown[] = []
      const witness = witnessOf(heard)
      const [plain, keys] = [await it.sim.spawn(witness), await it.sim.spawn(sharded(witness))]
      let lent: AnyKey
      handler = ctx => (lent = ctx.self)
      await it.group.at('b').ask.run()
      const tell = (text: string): void => {
        for (const ref of [plain, keys.at('k')]) ref.tell.hear(text)
        it.group.at('b').tell.note(text)
      }
      await rollBack(it, () => (tell('lost'), lent.tell.note('lost'), sleep(500).then(() => tell('late'))))
      await it.turn(() => tell('sent'))
      expect([await it.notes('b'), heard]).toEqual([['sent'], ['sent', 'sent']])
    }, threads),
  )

  test("drops a tell through a plain actor's ref, and reports one of its late work", () =>
    stage(async it => {
      const lender: AnyKey = await it.sim.spawn(subject)
      let lent: AnyKey
      handler = ctx => (lent = ctx.self)
      await lender.ask.run()
      await rollBack(it, () => lent.tell.note('lost'))
      await it.turn(() => lent.tell.note('sent'))
      expect([await it.notes(), (await lender.ask.state()).log, it.logs]).toEqual([[], ['sent'], []])
      await rollBack(it, () => sleep(500).then(() => lent.tell.note('late')))
      expect([await it.notes(), it.logs]).toEqual([[], [expect.stringContaining("another actor's ref")]])
    }))

  const LASTING: Record<string, [report: string, prepare: (it: Stage) => Code | Promise<Code>]> = {
    "a send on the module's channel": [
      'used a channel',
      ({ sim }) =>
        () =>
          sim.channel({ capacity: 1 }).send(1),
    ],
    "a close of the module's channel": [
      'used a channel',
      ({ sim }) =>
        () =>
          sim.channel().close(),
    ],
    "a wait at the module's channel": [
      'used a channel',
      ({ sim }) =>
        () =>
          sim
            .channel()
            .receive()
            .catch(() => {}),
    ],
    'the stop of another key': ['stopped an actor', () => ctx => ctx.group(subject).at('b').stop()],
    "a stop through the module's ref": ['stopped an actor', it => it.sim.spawn(subject).then(ref => () => ref.stop())],
  }
  test.for(Object.entries(LASTING))('reports %s once, unlike a commit', ([, [report, prepare]]) =>
    stage(async it => {
      await it.turn(await prepare(it))
      expect([await it.notes(), it.logs]).toEqual([[], []])
      for (const _time of [1, 2]) await rollBack(it, await prepare(it))
      expect([await it.notes(), it.logs]).toEqual([[], [expect.stringContaining(report)]])
    }),
  )

  test.for<Code>([ctx => ctx.stop(), ctx => ctx.self.stop()])('takes back its own stop, unlike a commit: %#', stop =>
    stage(async it => {
      await it.turn(ctx => ctx.after(1_000, 'note', 'kept'))
      await rollBack(it, stop)
      expect(await it.notes()).toEqual(['kept'])
      await it.turn(ctx => (ctx.after(1_000, 'note', 'dropped'), stop(ctx)))
      expect(await it.notes()).toEqual(['kept'])
    }),
  )

  test("keeps what a listener of the system's log tells", () =>
    stage(async it => {
      const heard: unknown[] = []
      const witness = await it.sim.spawn(witnessOf(heard))
      it.sim.on('log', ({ text }) => witness.tell.hear(text))
      await rollBack(it, ctx => ctx.log.error('about to fail'))
      expect([await it.notes(), heard]).toEqual([[], ['about to fail']])
    }))

  const teller = goroutine(import.meta, 'teller', async (_ctx, parent: AnyKey) => {
    for (const ms of [1, 300]) await sleep(ms).then(() => parent.tell.note('goroutine'))
  })
  test('drops the results of its work, also those that came before its end', () =>
    stage(async it => {
      await rollBack(it, ctx => {
        for (const work of [Promise.resolve(), sleep(300), sleep(5).then(fail)]) ctx.pipe(work, 'note')
        const self = selfOf(ctx)
        ctx.pipe(
          sleep(300).then(() => self.ask.note('asked')),
          'note',
        )
        ctx.after(1, 'note', 'timer')
        ctx.go(teller(self))
      })
      expect([await it.notes(), it.faults.filter(fault => fault.startsWith('note'))]).toEqual([[], []])
    }))

  test('restores what it has cancelled or replaced', () =>
    stage(async it => {
      const watched = await it.sim.spawn(witnessOf([]))
      let timer: ReturnType<Ctx['after']>
      await it.turn(ctx => ((timer = ctx.after(50, 'note', 'timer')), ctx.watch(watched, 'note', 'first')))
      await rollBack(it, ctx => (ctx.cancel(timer), ctx.unwatch(watched), ctx.watch(watched, 'note', 'second')))
      await sleep(100).then(() => watched.stop())
      expect([await it.notes(), it.logs]).toEqual([['timer', ['first', expect.anything()]], []])
    }))

  test('ends its wait at a channel, and reports a value that it has taken', () =>
    stage(async it => {
      const channel = it.sim.channel<string>({ capacity: 1 })
      const receive: Code = (ctx, from) => ctx.pipe(from.receive(), 'note')
      await rollBack(it, receive, channel)
      await sleep(100).then(() => channel.send('kept'))
      expect([await it.notes(), (await channel.receive()).value, it.logs]).toEqual([[], 'kept', []])
      let own: ReturnType<Ctx['channel']>
      await it.turn(ctx => void (own = ctx.channel({ capacity: 1 })).send('taken'))
      await rollBack(it, ctx => receive(ctx, own))
      expect([await it.notes(), it.logs]).toEqual([[], [expect.stringContaining('has used a channel')]])
    }))
})

describe.for(Object.entries(ROLLBACKS).slice(1))('other code during %s', ([, rollBack]) => {
  test('keeps its tells, events and timers, in order and without a warning', () =>
    stage(async it => {
      const heard: unknown[] = []
      const events: unknown[] = []
      news.on(it.sim, it.a, text => events.push(text))
      await sleep(100)
      const ticks = 'abcdefgh'.split('')
      const listen: Code = async (ctx, witness) => {
        for (const tick of ticks) {
          await sleep(20)
          expect(ctx.state.count).toBe(0) // A read is no change.
          selfOf(ctx).tell.note(tick)
          witness.tell.hear(tick)
          news.emit(ctx, tick)
          ctx.after(500, 'add', 1)
        }
      }
      await it.turn(listen, await it.sim.spawn(witnessOf(heard)))
      await rollBack(it, ctx => (selfOf(ctx).tell.note('lost'), news.emit(ctx, 'lost')))
      expect([await it.notes(), heard, events, it.logs]).toEqual([ticks, ticks, ticks, []])
      expect((await it.a.ask.state()).count).toBe(ticks.length)
    }))

  test('of unknown origin keeps its tells, which is reported once', () =>
    stage(async it => {
      let self: AnyKey
      await it.turn(ctx => (self = ctx.self))
      for (const n of [1, 2]) await Promise.all([rollBack(it, () => {}), sleep(70).then(() => self.tell.note(n))])
      expect([await it.notes(), it.logs]).toEqual([[1, 2], [expect.stringContaining('unknown origin')]])
    }))
})

test.for(['an earlier turn', 'the program'])(
  "a tell in a turn's callback from a connection of %s is reported",
  opener =>
    stage(async it => {
      let onResult: () => void
      const connect = (): void => void sleep(500).then(() => onResult())
      if (opener === 'the program') connect()
      else await it.turn(connect)
      handler = () =>
        new Promise((_, reject) => (onResult = () => (it.group.at('b').tell.note('sent'), reject(new Error('broken')))))
      await it.a.ask.awaited().catch(() => {})
      expect([await it.notes('b'), it.logs]).toEqual([['sent'], [expect.stringContaining('unknown origin')]])
    }),
)
