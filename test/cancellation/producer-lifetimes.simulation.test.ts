// How long a producer lives, what a request to end does to it, and how its errors are reported.
import {
  type Channel,
  type GoContext,
  goroutine,
  node,
  type Place,
  type Produced,
  type Receiver,
  select,
  type Sender,
  thread,
} from '@troupe/actors'
import type { SimulatedNodes, Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { call, codeOf, owner } from './owner.ts'
import { note, notes, pause, reports, staged } from './stage.ts'

const naturals = goroutine(import.meta, 'naturals', async (ctx, out: Sender<number>) => {
  try {
    for (let n = 0; ; n++) await ctx.sleep(10).then(() => out.send(n))
  } finally {
    await ctx.shield(() => ctx.sleep(300))
    note('closed')
  }
})
type Ends = { from: Receiver<number>; out: Sender<number> }
const READS: Record<string, (ctx: GoContext, ends: Ends) => Promise<unknown>> = {
  'throws before it reads': () => Promise.reject(new Error('down')),
  'returns after one receive': (_ctx, { from }) => from.receive(),
  'is left while it selects': async (_ctx, { from, out }) => {
    for (;;) await select({ next: from.receiving() }).then(() => out.send(1))
  },
  'lets a group read': (ctx, { from }) => ctx.goAll([call(() => from.receive())]),
}

describe.for([thread(0), thread(1), node('b')])('on %j', on => {
  test.for(Object.entries(READS))('a stage that %s stops its source, and cancel() waits for that', ([, read]) =>
    staged(async sim => {
      const from = sim.produce(naturals)
      await sim.sleep(100)
      const values = sim.produce<number>(out => call(read, { from, out }), { on })
      await values.receive().catch(() => {})
      await values.cancel()
      expect(notes).toEqual(['closed'])
    }),
  )
  test('a source runs on until the last of its stages has ended', () =>
    staged(async sim => {
      const from = sim.produce(naturals)
      const [short, long] = ['returns after one receive', 'is left while it selects'].map(name =>
        sim.produce<number>(out => call(READS[name]!, { from, out }), { on }),
      )
      await Array.fromAsync(short!)
      for (let count = 0; count < 40; count++) await long!.receive()
      expect(notes).toEqual([])
      await long!.cancel()
      expect(notes).toEqual(['closed'])
    }))
  test('a plain goroutine that has read a header leaves the source to the program', () =>
    staged(async sim => {
      const from = sim.produce(naturals)
      const header = call((_ctx, values: Receiver<number>) => values.receive(), from)
      await sim.go(header, { on }).done
      await sim.sleep(1_000)
      expect([await from.receive(), notes]).toEqual([{ value: 1 }, []])
    }))
  test('a producer whose channel is failed is stopped, and cancel() waits for that', () =>
    staged(async sim => {
      const failing = async (ctx: GoContext, out: Sender<number>): Promise<void> => {
        out.fail(new RangeError('broken'))
        await ctx.sleep(60_000).catch(() => note('stopped'))
      }
      const values = sim.produce<number>(out => call(failing, out), { on })
      await expect(values.receive()).rejects.toThrow('broken')
      await values.cancel()
      expect(notes).toEqual(['stopped'])
    }))
  test("goAll rejects with a member's own error, and not with the stop of the producer that it has left", () =>
    staged(async sim => {
      const load = async (ctx: GoContext, rows: Receiver<number>): Promise<void> => {
        let isFailing = false
        try {
          for await (const row of rows) if ((isFailing = row === 5)) throw new RangeError('row 5')
        } finally {
          if (isFailing) await ctx.sleep(1_000)
        }
      }
      const rows = sim.produce(naturals)
      await expect(sim.goAll([call(load, rows), call(load, rows)], { on })).rejects.toThrow('row 5')
    }))
  test('an error is one fault, however many goroutines pass it on', () =>
    staged(async sim => {
      const copy = async (_ctx: GoContext, { from, out }: Ends): Promise<void> => {
        for await (const n of from) await out.send(n)
      }
      const broken = sim.produce<number>(() => call(() => Promise.reject(new RangeError('broken'))), { on })
      const last = [1, 2].reduce(from => sim.produce<number>(out => call(copy, { from, out }), { on }), broken)
      const group = call(
        (ctx, from: Receiver<number>) => ctx.goAll([call((_, values: typeof from) => values.receive(), from)]),
        last,
      )
      await expect(sim.go(group).done).rejects.toThrow('broken')
      await sim.sleep(500)
      expect(reports).toEqual(['stop'])
    }))
})

test.for(['job', 'service'] as const)('a producer ends with the goroutine of kind %s that has started it', kind =>
  staged(async sim => {
    const ref = await sim.spawn(owner)
    const task = await ref.ask.start(
      codeOf(ctx => ctx.produce(naturals).receive()),
      { kind },
    )
    expect([await task.done, notes, reports]).toEqual([{ value: 0 }, ['closed'], []])
  }),
)
test('a producer outlasts a goroutine that returns its receiver', () =>
  staged(async sim => {
    const values = (await sim.go(call(async ctx => ctx.produce(naturals))).done) as Produced<number>
    await sim.sleep(1_000)
    expect([await values.receive(), notes]).toEqual([{ value: 0 }, []])
  }))
test("a producer among a service's arguments outlasts a failed run, and ends with the service", () =>
  staged(async sim => {
    const consume = codeOf(async (_ctx, jobs: Receiver<number>) => {
      for await (const job of jobs) if (job < 3 && notes.push(job) === 2) throw new Error('a bad job')
    })
    const task = await (await sim.spawn(owner)).ask.start(consume, { kind: 'service' }, sim.produce(naturals))
    await sim.sleep(3_000)
    await task.stop().then(() => sim.sleep(1_000))
    expect([notes, reports]).toEqual([[0, 1, 2, 'closed'], ['restart']])
  }))

describe("when a long-running goroutine (kind: 'service') moves with its actor", () => {
  const moved = (body: (ctx: GoContext) => Promise<unknown>, forMs: number): Promise<void> =>
    staged(async sim => {
      const code = codeOf(ctx =>
        notes.includes('ran') ? Promise.resolve(note('again')) : body(ctx).finally(() => note('ran')),
      )
      const ref = await sim.spawn(owner, [[code, { kind: 'service' }]], { on: node('b') })
      await sim.sleep(100)
      await ref.move(node('a')).then(() => sim.sleep(forMs))
      notes.push(...reports)
    })
  const download = async (ctx: GoContext, out: Sender<number>): Promise<void> => {
    for (const part of [1, 2]) await pause(500, ctx.signal).then(() => out.send(part))
  }
  const readDownload = (ctx: GoContext): Promise<void> =>
    Array.fromAsync(ctx.produce<number>(out => call(download, out))).then(note)

  const read = (
    ctx: GoContext,
    producer: (ctx: GoContext, out: Sender<number>) => Promise<unknown>,
  ): Promise<unknown> =>
    Array.fromAsync(ctx.produce<number>(out => call(producer, out)).values({ signal: ctx.signal }), note)

  test('a producer that ignores its signal is stopped after its next send, without a warning', async () => {
    await moved(ctx => Array.fromAsync(ctx.produce(naturals).values({ signal: ctx.signal })), 500)
    expect(notes).toEqual(['closed', 'ran', 'again'])
  })
  test("a producer that ignores its signal and sends nothing is terminated after 20 s, which aborts its sender's signal", async () => {
    await moved(ctx => read(ctx, (_, out) => pause(60_000, out.signal)), 20_500)
    expect(notes).toEqual(['ran', 'again', expect.stringContaining('pass its ctx.signal to the sleep or receive')])
  })
  test('a producer that ignores its signal still delivers the value that it was fetching', async () => {
    const poll = async (_ctx: GoContext, out: Sender<number>): Promise<void> => {
      for (let job = 1; ; job++) await pause(500).then(() => out.send(job))
    }
    await moved(ctx => read(ctx, poll), 600)
    expect(notes).toEqual([1, 'ran', 'again'])
  })
  test.for([true, false])(
    'a stage that is stopped with a value is logged (receives with its signal: %s)',
    async usesSignal => {
      const slow = async (ctx: GoContext, { from, out }: Ends): Promise<void> => {
        for await (const n of from.values(usesSignal ? { signal: ctx.signal } : {}))
          await ctx.sleep(90_000).then(() => out.send(n))
      }
      await moved(ctx => {
        const from = ctx.channel<number>({ capacity: 1 })
        from.trySend(1)
        return ctx.produce<number>(out => call(slow, { from, out })).receive({ signal: ctx.signal })
      }, 21_000)
      expect(notes).toEqual(['ran', 'again', expect.stringContaining('while it may have held a value')])
    },
  )
  test.for([30, 60_000])('an endless timer goroutine that ignores its signal is awaited for 2 s (%s ms)', async ms => {
    const tick = async (ctx: GoContext, ticks: Channel<number>): Promise<void> => {
      for (;;) await ctx.sleep(ms).then(() => ticks.send(1))
    }
    await moved(async ctx => {
      const ticks = ctx.channel<number>()
      const ticker = ctx.go(call(tick, ticks))
      try {
        for await (const _ of ticks.values({ signal: ctx.signal })) await ctx.sleep(50)
      } finally {
        void ticker.stop()
      }
    }, 2_500)
    expect(notes).toEqual(['ran', 'again'])
  })
  test('a goroutine of ctx.go that is asleep delivers its result', async () => {
    await moved(async ctx => {
      const results = ctx.channel<number>()
      ctx.go(call((own, out: Sender<number>) => own.sleep(1_000).then(() => out.send(7)), results))
      await Array.fromAsync(results.values({ signal: ctx.signal }), note)
    }, 1_500)
    expect(notes).toEqual([7, 'ran', 'again'])
  })
  test('a producer that is read without a signal sends all its values', async () => {
    await moved(readDownload, 2_000)
    expect(notes).toEqual([[1, 2], 'ran', 'again'])
  })
  test('a service that reads an endless producer without its signal is logged', async () => {
    await moved(ctx => Array.fromAsync(ctx.produce(out => call(own => own.sleep(1e6), out))), 31_000)
    expect(notes).toEqual([expect.stringContaining('pass ctx.signal to the wait for the last producer'), 'ran'])
  })
  test('a producer in a shield sends all its values', async () => {
    await moved(ctx => ctx.shield(() => readDownload(ctx)), 2_000)
    expect(notes).toEqual([[1, 2], 'ran', 'again'])
  })
  test('a later stage does not take an aborted download for a complete one', async () => {
    const parts = async (ctx: GoContext, out: Sender<number>): Promise<void> => {
      while (!ctx.signal.aborted) await ctx.sleep(5).then(() => out.send(1))
    }
    const count = async (_ctx: GoContext, { from, out }: Ends): Promise<void> =>
      out.send((await Array.fromAsync(from)).length)
    await moved(ctx => {
      const from = ctx.produce<number>(out => call(parts, out))
      return ctx
        .produce<number>(out => call(count, { from, out }))
        .receive({ signal: ctx.signal })
        .then(note)
    }, 1_000)
    expect(notes).toEqual(['ran', 'again'])
  })
  test('workers that pass a token around give up at their signal', async () => {
    const work = async (ctx: GoContext, tokens: Channel<number>): Promise<void> => {
      for await (const token of tokens.values({ signal: ctx.signal }))
        await ctx.sleep(50).then(() => tokens.send(token))
    }
    await moved(async ctx => {
      const tokens = ctx.channel<number>({ capacity: 1 })
      await tokens.send(1)
      await ctx.goAll([call(work, tokens), call(work, tokens)])
    }, 1_000)
    expect(notes).toEqual(['ran', 'again'])
  })
  test('a loop that starts a job for each returned token gives up at its signal', async () => {
    const work = (ctx: GoContext, tokens: Channel<number>): Promise<void> =>
      ctx.shield(() => ctx.sleep(70).then(() => tokens.send(1)))
    await moved(async ctx => {
      const tokens = ctx.channel<number>({ capacity: 3 })
      while (tokens.trySend(1));
      for await (const _ of tokens.values({ signal: ctx.signal })) ctx.go(call(work, tokens))
    }, 1_000)
    expect(notes).toEqual(['ran', 'again'])
  })
  test('a later stage that waits for tokens starts a job for each value', async () => {
    const source = async (_ctx: GoContext, out: Sender<number>): Promise<void> => {
      for (const n of [1, 2, 3, 4]) await out.send(n)
    }
    const work = (ctx: GoContext, tokens: Channel<number>): Promise<void> =>
      ctx.shield(() => ctx.sleep(1_000).then(() => tokens.send(1)))
    await moved(async ctx => {
      const tokens = ctx.channel<number>({ capacity: 1 })
      await tokens.send(1)
      const values = ctx.produce<number>(out => call(source, out), { capacity: 4 })
      for await (const n of values.values({ signal: ctx.signal })) {
        await tokens.receive({ signal: ctx.signal })
        ctx.go(call(work, tokens))
        note(n)
      }
    }, 5_000)
    expect(notes).toEqual([1, 2, 3, 4, 'ran', 'again'])
  })
  test('workers do not wait for the member of goAll that has started them', async () => {
    const work = (ctx: GoContext, from: Receiver<number>): Promise<unknown> =>
      Array.fromAsync(from.values({ signal: ctx.signal }))
    const merge = (ctx: GoContext, sources: Channel<number>[]): Promise<unknown> =>
      ctx.goAll(sources.map(({ receiver }) => call(work, receiver)))
    await moved(ctx => {
      const sources = [ctx.channel<number>(), ctx.channel<number>()]
      sources[0]!.close()
      return ctx.goAll([call(merge, sources)])
    }, 3_000)
    expect(notes).toEqual(['ran', 'again'])
  })
  test('stages that feed each other give up after 2 s', async () => {
    const pass = async (ctx: GoContext, [from, to]: Channel<number>[]): Promise<void> => {
      for await (const n of from!.values({ signal: ctx.signal }))
        await ctx.shield(() => ctx.sleep(50).then(() => to!.send(n)))
    }
    await moved(async ctx => {
      const [pages, links] = [ctx.channel<number>({ capacity: 8 }), ctx.channel<number>({ capacity: 8 })]
      await pages.send(1)
      await ctx.goAll([call(pass, [pages, links]), call(pass, [links, pages])])
    }, 3_000)
    expect(notes).toEqual(['ran', 'again'])
  })
  describe.for([thread(1), thread(0), node('a')])('with its stages on %j', on => {
    type Stage = { from: Channel<number>; to?: Channel<number> | undefined }
    const stage = async (ctx: GoContext, { from, to }: Stage): Promise<void> => {
      for await (const n of from.values({ signal: ctx.signal }))
        await ctx.shield(() => ctx.sleep(5_000).then(() => (to ? to.send(n) : note(n))))
    }
    const workers = (ctx: GoContext, ends: Stage): Promise<unknown> =>
      ctx.goAll([call(stage, ends), call(stage, ends)], { on: [thread(0), thread(1)] })
    test.for([stage, workers])('stages with long shielded jobs lose none (%#)', async body => {
      await moved(async ctx => {
        const [a, b, c] = [1, 0, 1].map(capacity => ctx.channel<number>({ capacity }))
        await a!.send(7)
        await ctx.goAll([call(body, { from: c! }), call(body, { from: b!, to: c }), call(body, { from: a!, to: b })], {
          on,
        })
      }, 18_000)
      expect(notes).toEqual([7, 'ran', 'again'])
    })
    test('a stage with its signal reads on behind slow stages without theirs', async () => {
      const first = async (ctx: GoContext, to: Channel<number>): Promise<void> => {
        for (const n of [1, 2, 3]) await to.send(n)
        await ctx.sleep(60_000, { signal: ctx.signal }).finally(() => to.close())
      }
      const plain = async (ctx: GoContext, { from, to }: Stage): Promise<void> => {
        for await (const n of from) await ctx.sleep(3_000).then(() => to!.send(n))
        to!.close()
      }
      const last = (ctx: GoContext, from: Channel<number>): Promise<unknown> =>
        Array.fromAsync(from.values({ signal: ctx.signal }), note)
      await moved(ctx => {
        const [a, b, c] = [4, 0, 0].map(capacity => ctx.channel<number>({ capacity }))
        const middle = [call(plain, { from: a!, to: b }), call(plain, { from: b!, to: c })]
        return ctx.goAll([call(first, a), ...middle, call(last, c)], { on })
      }, 14_000)
      expect(notes).toEqual([1, 2, 3, 'ran', 'again'])
    })
    test('a stage that waits for a channel which the stage before has left open is logged', async () => {
      const first = (ctx: GoContext): Promise<void> => ctx.sleep(60_000, { signal: ctx.signal })
      const second = (_ctx: GoContext, from: Channel<number>): Promise<unknown> => from.receive()
      await moved(ctx => ctx.goAll([call(first), call(second, ctx.channel<number>())], { on }), 31_000)
      expect(notes).toEqual([expect.stringContaining('30 s after a move, and waits for a value from a channel'), 'ran'])
    })
  })
  test('a shield that still waits after 30 s is logged once, and is not cut', async () => {
    await moved(
      ctx =>
        ctx.shield(() =>
          ctx
            .channel()
            .send(1, { deadline: 100_000 })
            .catch(() => {}),
        ),
      110_000,
    )
    expect(notes).toEqual([
      'ran',
      'again',
      expect.stringMatching(/'scripted' of 'owner' has not ended 30 s .* for a select/),
    ])
  })
})

describe.for(['leaves', 'is upgraded'])('when the node of a stage %s', how => {
  const disturb = (cluster: SimulatedNodes): Promise<unknown> =>
    how === 'leaves'
      ? cluster.leave('b', { deadline: 20_000 })
      : cluster.system('b').upgrade(new URL('./owner.ts', import.meta.url).href, { deadline: 20_000 })
  const start = async (sim: Simulation, body: (ctx: GoContext, on: Place) => Promise<unknown>): Promise<void> => {
    let runs = 0
    await sim.spawn(owner, [[codeOf(ctx => body(ctx, node(runs++ === 0 ? 'b' : 'a', 1))), { kind: 'service' }]])
    await sim.sleep(500)
  }
  test("a stage's service on another node drains, and starts again", () =>
    staged(async (sim, cluster) => {
      const jobs = Array.from({ length: 100 }, (_, job) => job)
      const left = [...jobs]
      const source = async (ctx: GoContext, out: Sender<number>): Promise<void> => {
        while (!ctx.signal.aborted && left.length > 0)
          await ctx.shield(async () => {
            const job = left.shift()!
            await ctx.sleep(200).then(() => out.send(job))
          })
      }
      await start(sim, (ctx, on) =>
        Array.fromAsync(ctx.produce<number>(out => call(source, out), { on }).values({ signal: ctx.signal }), note),
      )
      await disturb(cluster).then(() => sim.sleep(20_000))
      expect([notes, reports]).toEqual([jobs, []])
    }))
  test('a job that ends in time is not aborted', () =>
    staged(async (sim, cluster) => {
      await start(sim, (ctx, on) =>
        ctx.goAll([call(own => own.sleep(9_000, { signal: own.signal }).then(() => note(on)))], { on }),
      )
      await disturb(cluster).then(() => sim.sleep(1_000))
      expect([notes, reports]).toEqual([[node('b', 1)], []])
    }))
})

test("a job's stages do not take a part of their input for all of it when the job moves", () =>
  staged(async sim => {
    const ones = async (ctx: GoContext, out: Sender<number>): Promise<void> => {
      for (let n = 0; n < 30 && !ctx.signal.aborted; n++) await ctx.sleep(10).then(() => out.send(1))
    }
    const count = async (_ctx: GoContext, { from, out }: Ends): Promise<void> =>
      out.send((await Array.fromAsync(from)).length)
    const job = codeOf(async ctx => {
      const from = ctx.produce<number>(out => call(ones, out))
      note((await ctx.produce<number>(out => call(count, { from, out })).receive({ signal: ctx.signal })).value)
    })
    const ref = await sim.spawn(owner, [[job, { kind: 'job' }]], { on: node('b') })
    await sim.sleep(100)
    await ref.move(node('a')).then(() => sim.sleep(2_000))
    expect([notes, reports]).toEqual([[30], []])
  }))

test('a service that moves takes no more jobs from a channel that a goroutine outside its run has made', () =>
  staged(async sim => {
    const consume = codeOf(async (ctx, jobs: Receiver<number>) => {
      note('start')
      for await (const _ of jobs.values({ signal: ctx.signal })) await ctx.sleep(100)
    })
    const main = async (ctx: GoContext): Promise<void> => {
      const jobs = ctx.channel<number>({ capacity: 100 })
      while (jobs.trySend(1));
      await ctx.spawn(owner, [[consume, { kind: 'service' }, jobs.receiver]]).move(thread(0))
      await ctx.sleep(500)
    }
    await sim.go(call(main), { on: thread(1) }).done
    expect(notes).toEqual(['start', 'start'])
  }))

test.for([true, false])('a service that leaves its first stage at a move is logged (it drains: %s)', drains =>
  staged(async sim => {
    const first = async (ctx: GoContext, { from, out }: Ends): Promise<void> => {
      for await (const job of from.values({ signal: ctx.signal })) await ctx.shield(() => out.send(job))
    }
    const consume = codeOf(async (ctx, from: Receiver<number>) => {
      const jobs = ctx.produce<number>(out => call(first, { from, out }))
      while (drains || !ctx.signal.aborted) await jobs.receive({ signal: ctx.signal }).then(() => ctx.sleep(70))
    })
    const jobs = sim.channel<number>({ capacity: 100 })
    while (jobs.trySend(1));
    const ref = await sim.spawn(owner, [[consume, { kind: 'service' }, jobs.receiver]], { on: thread(1) })
    await sim.sleep(100)
    await ref.move(thread(0)).then(() => sim.sleep(500))
    expect(reports).toEqual(drains ? [] : [expect.stringContaining('jobs that it had taken may be lost')])
  }),
)

test('produce refuses options after a goroutine', () =>
  staged(async sim => {
    // @ts-expect-error options need the form produce(out => naturals(out), options)
    expect(() => sim.produce(naturals, { capacity: 1 })).toThrow('to give options, write')
    const sized = goroutine(import.meta, 'sized', (_, { capacity }: { capacity: number }, out: Sender<number>) =>
      out.send(capacity),
    )
    expect(await Array.fromAsync(sim.produce(sized, { capacity: 1 }))).toEqual([1])
    await sim.produce<number>(naturals).cancel()
  }))
