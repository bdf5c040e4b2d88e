// `goAll` from seeds: each kind of starter, crossed with each way in which a group ends. Simulated threads share this
// module, so `ledger` shows from outside which goroutines are running. SEEDS=500 searches for longer.
import { sharded } from '@troupe/ring'
import { beforeEach, describe, expect, test } from 'vitest'
import {
  behavior,
  type GoAllOptions,
  goroutine,
  node,
  type Place,
  type Receiver,
  type Ref,
  type Scope,
  type Sender,
  thread,
} from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'

const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 100) / 5) }, (_, seed) => seed)
const THREADS = [thread(1), thread(2), thread(3)]
const ENDLESS_MS = 3_600_000

const freshLedger = () => ({ running: 0, peak: 0, begun: [] as number[], helpers: 0, outcome: '' })
let ledger = freshLedger()
beforeEach(() => void (ledger = freshLedger()))

interface Job {
  readonly id: number
  readonly ms: number
  readonly fails?: boolean
  /** Where the job starts an endless goroutine, which it leaves running. */
  readonly helperOn?: Place
}
const helper = goroutine(import.meta, 'helper', async (ctx, begun: Sender<null>) => {
  ledger.helpers++
  try {
    await begun.send(null)
    await ctx.sleep(ENDLESS_MS)
  } finally {
    await ctx.shield(() => ctx.sleep(30))
    ledger.helpers--
  }
})
const work = goroutine(import.meta, 'work', async (ctx, { id, ms, fails, helperOn }: Job) => {
  ledger.begun.push(id)
  ledger.peak = Math.max(ledger.peak, ++ledger.running)
  try {
    if (helperOn !== undefined) {
      const begun = ctx.channel<null>({ capacity: 1 })
      ctx.go(helper(begun), { on: helperOn })
      await begun.receive()
    }
    await ctx.sleep(ms)
    if (fails === true) throw new RangeError(`job ${id}`)
    return id * id
  } finally {
    await ctx.shield(() => ctx.sleep(20)) // a cleanup that takes time
    ledger.running--
  }
})

/** Runs a group, and notes its outcome with what was still running at that moment. */
async function runGroup(scope: Pick<Scope, 'goAll'>, jobs: Job[], options: GoAllOptions): Promise<void> {
  const outcome = await scope
    .goAll(
      jobs.map(job => work(job)),
      options,
    )
    .then(String, (error: Error) => `${error.name}${error instanceof RangeError ? ` ${error.message}` : ''}`)
  ledger.outcome = `${outcome}; ${ledger.running + ledger.helpers} running`
}
const starter = goroutine(import.meta, 'starter', async (ctx, jobs: Job[], options: GoAllOptions) => {
  await runGroup(ctx, jobs, options)
  await ctx.shield(() => ctx.sleep(1))
})
const outer = goroutine(import.meta, 'outer', async (ctx, jobs: Job[], options: GoAllOptions) => {
  await ctx.goAll([starter(jobs, options)], { on: thread(3) })
})
const storedHost = behavior(import.meta, {
  name: 'storedHost',
  state: () => ({}),
  handlers: {
    awaits: (ctx, jobs: Job[], options: GoAllOptions): Promise<void> => runGroup(ctx, jobs, options),
    async throws(ctx, jobs: Job[], options: GoAllOptions): Promise<void> {
      void runGroup(ctx, jobs, options)
      await ctx.go(work({ id: 0, ms: 50 * ctx.random() })).done
      throw new Error('taken back')
    },
  },
})
const host = behavior(import.meta, {
  name: 'host',
  state: () => ({ ended: 0 }),
  handlers: {
    awaits: (ctx, jobs: Job[], options: GoAllOptions): Promise<void> => runGroup(ctx, jobs, options),
    follows: (ctx, jobs: Job[], options: GoAllOptions): Promise<void> => runGroup(ctx, jobs, options),
    pipes(ctx, jobs: Job[], options: GoAllOptions): void {
      ctx.pipe(runGroup(ctx, jobs, options), 'ended')
    },
    interleaves(ctx, jobs: Job[], options: GoAllOptions): void {
      ctx.pipe(runGroup(ctx, jobs, options), 'ended')
    },
    pipesAndThrows(ctx, jobs: Job[], options: GoAllOptions): void {
      void runGroup(ctx, jobs, options)
      throw new Error('after the start')
    },
    ended: (ctx, _result: void) => void ctx.state.ended++,
    crash(): void {
      throw new Error('crash')
    },
  },
  options: { interleaves: { interleave: true }, follows: { cancellable: true } },
  supervision: { onFault: 'restart' },
})

/** Starts a group, and returns a function that stops its starter. */
type Starter = (sim: Simulation, jobs: Job[], options: GoAllOptions) => Promise<() => unknown>
const fromHandler =
  (handler: 'awaits' | 'pipes' | 'interleaves'): Starter =>
  async (sim, jobs, options) => {
    const ref = await sim.spawn(host, undefined, { on: thread(2) })
    ref.tell[handler](jobs, options)
    return () => ref.stop({ drain: false })
  }
const STARTERS = {
  'the program': async (sim, jobs, options) => {
    const abort = new AbortController()
    void runGroup(sim, jobs, { ...options, signal: abort.signal })
    return () => abort.abort()
  },
  'a goroutine': async (sim, jobs, options) => {
    const task = sim.go(starter(jobs, options))
    return async () => {
      await task.stop()
      await task.done
    }
  },
  'a goroutine of another group': async (sim, jobs, options) => {
    const task = sim.go(outer(jobs, options))
    return () => task.stop()
  },
  'a handler that awaits': fromHandler('awaits'),
  'a handler that pipes': fromHandler('pipes'),
  'an interleaved handler that pipes': fromHandler('interleaves'),
} satisfies Record<string, Starter>

const jobsOf = (sim: Pick<Simulation, 'random'>, places: Place[], ms: (id: number) => number): Job[] =>
  Array.from({ length: 7 }, (_, id) => {
    const helperOn = places[Math.floor(sim.random() * places.length * 2)]
    return { id, ms: ms(id), ...(helperOn && { helperOn }) }
  })
async function onSeeds(run: (sim: Simulation) => Promise<void>): Promise<void> {
  for (const seed of SEEDS) {
    ledger = freshLedger()
    await simulate(seed, sim => (sim.on('fault', () => {}), run(sim)), { threads: 3 })
  }
}

describe.for(Object.entries(STARTERS))('a group of %s', ([name, start]) => {
  test('gives the results in order, keeps its limit, and ends what its goroutines have left running', async () => {
    await onSeeds(async sim => {
      await start(
        sim,
        jobsOf(sim, THREADS, () => 200 + 100 * sim.random()),
        { limit: 3, on: THREADS },
      )
      await sim.sleep(4_000)
      expect(ledger).toMatchObject({ outcome: '0,1,4,9,16,25,36; 0 running', peak: 3 })
    })
  })

  test('throws the first failure once the others have ended, and starts no more', async () => {
    await onSeeds(async sim => {
      const jobs = jobsOf(sim, THREADS, () => ENDLESS_MS).with(2, {
        id: 2,
        ms: 100 * sim.random(),
        fails: true,
        helperOn: thread(1),
      })
      await start(sim, jobs, { limit: 4, on: THREADS })
      await sim.sleep(2_000)
      expect(ledger.outcome).toBe('RangeError job 2; 0 running')
      expect(Math.max(...ledger.begun)).toBeLessThan(4)
    })
  })

  // An actor finishes its turn before it stops, so only the turn's limit ends a group that a handler awaits.
  test.skipIf(name.endsWith('awaits'))('ends when its starter is stopped', async () => {
    await onSeeds(async sim => {
      const stop = await start(
        sim,
        jobsOf(sim, THREADS, () => ENDLESS_MS),
        { limit: 4, on: THREADS },
      )
      while (ledger.begun.length === 0) await sim.sleep(1)
      await sim.sleep(100 * sim.random() ** 2)
      await stop()
      await sim.sleep(1_000)
      expect(ledger.outcome).toMatch(/^(Aborted|ActorStopped|TurnEnded); 0 running$/)
      expect(Math.max(...ledger.begun)).toBeLessThan(4)
    })
  })

  test('ends with the system', async () => {
    await onSeeds(async sim => {
      await start(
        sim,
        jobsOf(sim, THREADS, () => ENDLESS_MS),
        { limit: 4, on: THREADS },
      )
      await sim.sleep(300)
      await sim.close()
      expect(ledger).toMatchObject({ running: 0, helpers: 0 })
      expect(ledger.begun).toHaveLength(4)
    })
  })
})

describe("a handler's group", () => {
  const ENDINGS = {
    'its actor restarts': async (ref, sim, jobs) => {
      await ref.ask.pipes(jobs, { on: THREADS })
      await sim.sleep(100 * sim.random())
      ref.tell.crash()
    },
    'the handler throws at once': async (ref, _, jobs) => ref.tell.pipesAndThrows(jobs, { on: THREADS }),
    'the turn exceeds its limit': async (ref, _, jobs) => ref.tell.awaits(jobs, { on: THREADS }),
    'a move cuts it': async (ref, _, jobs) => {
      await ref.ask.pipes(jobs, { on: THREADS })
      await ref.move(thread(1))
    },
  } satisfies Record<string, (ref: Ref<typeof host>, sim: Simulation, jobs: Job[]) => Promise<void>>

  test.for(Object.entries(ENDINGS))('ends when %s', async ([, end]) => {
    await onSeeds(async sim => {
      sim.on('log', () => {})
      await end(
        await sim.spawn(host, undefined, { on: thread(2) }),
        sim,
        jobsOf(sim, THREADS, () => ENDLESS_MS),
      )
      await sim.sleep(120_000)
      expect(ledger.outcome).toBe('TurnEnded; 0 running')
    })
  })

  test('is awaited by a move that it fits into', async () => {
    await onSeeds(async sim => {
      const ref = await sim.spawn(host, undefined, { on: thread(2) })
      await ref.ask.pipes(
        jobsOf(sim, THREADS, () => 100),
        { limit: 2, on: THREADS },
      )
      await ref.move(thread(1))
      expect(ledger.outcome).toBe('0,1,4,9,16,25,36; 0 running')
    })
  })

  test('ends when the caller of a cancellable handler gives up', async () => {
    await onSeeds(async sim => {
      const ref = await sim.spawn(host, undefined, { on: thread(2) })
      const jobs = jobsOf(sim, THREADS, () => ENDLESS_MS)
      await expect(ref.with({ deadline: 200 }).ask.follows(jobs, { on: THREADS })).rejects.toThrow('no reply')
      await sim.sleep(1_000)
      expect(ledger.outcome).toBe('Aborted; 0 running')
    })
  })

  test('runs in the turn of a persistent actor, and ends if that turn is taken back', async () => {
    await onSeeds(async sim => {
      const ref = (await sim.spawn(sharded(persistent(storedHost), { shards: 2 }))).at('key')
      const jobs = jobsOf(sim, THREADS, () => 50)
      await ref.ask.awaits(jobs.with(6, { id: 6, ms: 1, fails: true }), { limit: 2, on: THREADS })
      expect(ledger.outcome).toBe('RangeError job 6; 0 running')
      await ref.ask
        .throws(
          jobsOf(sim, THREADS, () => ENDLESS_MS),
          { on: THREADS },
        )
        .catch(() => {})
      await sim.sleep(1_000)
      expect(ledger.outcome).toBe('TurnEnded; 0 running')
    })
  })
})

describe('a group across nodes', () => {
  const NODES = [node('a'), node('b'), node('c')]
  async function onNodes(run: Parameters<typeof simulateNodes>[1]): Promise<void> {
    for (const seed of SEEDS.slice(0, Math.ceil(SEEDS.length / 2))) {
      ledger = freshLedger()
      await simulateNodes(seed, async cluster => {
        for (const name of ['a', 'b', 'c'])
          cluster
            .system(name)
            .on('fault', () => {})
            .on('log', () => {})
        await run(cluster)
      })
    }
  }

  test('gives its results, or its first failure', async () => {
    await onNodes(async cluster => {
      const a = cluster.system('a')
      await runGroup(
        a,
        jobsOf(a, NODES, () => 300),
        { limit: 3, on: NODES },
      )
      expect(ledger).toMatchObject({ outcome: '0,1,4,9,16,25,36; 0 running', peak: 3 })
      await runGroup(a, jobsOf(a, NODES, () => ENDLESS_MS).with(4, { id: 4, ms: 300, fails: true }), { on: NODES })
      expect(ledger.outcome).toBe('RangeError job 4; 0 running')
    })
  })

  test('fails when a node with one of its goroutines is lost, and stops the others', async () => {
    await onNodes(async cluster => {
      const a = cluster.system('a')
      const ended = runGroup(a, jobsOf(a, [], () => ENDLESS_MS).slice(0, 3), { on: NODES })
      await a.sleep(500)
      cluster.kill('b')
      await ended
      expect(ledger.outcome).toMatch(/^NodeLost; [01] running$/) // the killed one cannot sign out
    })
  })

  test("is stopped when its starter's node is lost", async () => {
    await onNodes(async cluster => {
      const [a, b] = [cluster.system('a'), cluster.system('b')]
      const others = NODES.slice(1)
      void runGroup(
        a,
        jobsOf(a, others, () => ENDLESS_MS),
        { on: others },
      )
      await b.sleep(1_000)
      expect(ledger.running).toBe(7)
      cluster.kill('a')
      await b.sleep(60_000)
      expect(ledger).toMatchObject({ running: 0, helpers: 0 })
    })
  })
})

const STAGES = ['source', 'square', 'sink'] as const
type Stage = (typeof STAGES)[number]
function failAt(stage: Stage, broken: Stage | undefined, n: number): void {
  if (stage === broken && n >= 9) throw new Error(stage)
}
const source = goroutine(import.meta, 'source', async (_, out: Sender<number>, broken?: Stage) => {
  for (let n = 1; n <= 30; n++) {
    failAt('source', broken, n)
    await out.send(n)
  }
  out.close()
})
const square = goroutine(
  import.meta,
  'square',
  async (_, from: Receiver<number>, to: Sender<number>, broken?: Stage) => {
    for await (const n of from) {
      failAt('square', broken, n)
      await to.send(n * n)
    }
  },
)
const team = goroutine(import.meta, 'team', async (ctx, from: Receiver<number>, to: Sender<number>, broken?: Stage) => {
  await ctx.goAll(
    THREADS.map(() => square(from, to, broken)),
    { on: THREADS },
  )
  to.close()
})
const sink = goroutine(import.meta, 'sink', async (_, from: Receiver<number>, broken?: Stage) => {
  let sum = 0
  for await (const n of from) failAt('sink', broken, (sum += n))
  return sum
})

test.for([...STAGES, undefined])('a pipeline ends with the error of its stage %s', async broken => {
  await onSeeds(async sim => {
    const capacity = Math.floor(3 * sim.random())
    const [numbers, squares] = [sim.channel<number>({ capacity }), sim.channel<number>({ capacity })]
    const ended = sim.goAll([source(numbers, broken), team(numbers, squares, broken), sink(squares, broken)])
    expect(
      await ended.then(
        ([, , sum]) => sum,
        (error: Error) => error.message,
      ),
    ).toBe(broken ?? 9_455)
  })
})

describe('the list of goroutines', () => {
  test('may be empty', async () => {
    await simulate(1, async sim => expect(await sim.goAll([])).toEqual([]))
  })

  test('is read only as far as the limit allows, and is closed by a failure', async () => {
    await onSeeds(async sim => {
      let [read, isClosed] = [0, false]
      function* endless() {
        try {
          for (;;) yield work({ id: read, ms: read === 4 ? 1 : 500, fails: read++ === 4 })
        } finally {
          isClosed = true
        }
      }
      await expect(sim.goAll(endless(), { limit: 2 })).rejects.toThrow('job 4')
      expect([read <= 6, isClosed, ledger.running]).toEqual([true, true, 0])
    })
  })

  test('that cannot be started in full stops those that were', async () => {
    await onSeeds(async sim => {
      const good = work({ id: 1, ms: ENDLESS_MS })
      const unsendable = work({ id: (() => 1) as never, ms: 0 })
      await expect(sim.goAll([good, good, unsendable])).rejects.toMatchObject({ name: 'NotSendable' })
      await expect(sim.goAll([good, work as never])).rejects.toThrow('goAll: ')
      await sim.sleep(1_000)
      expect(ledger.running).toBe(0)
    })
  })

  test('is not read if the signal is aborted already', async () => {
    await simulate(1, async sim => {
      const ended = sim.goAll([work({ id: 1, ms: 0 })], { signal: AbortSignal.abort('why') })
      await expect(ended).rejects.toMatchObject({ name: 'Aborted', cause: 'why' })
      expect(ledger.begun).toEqual([])
    })
  })

  test('and the options are checked at once', async () => {
    await simulate(1, async sim => {
      expect(() => sim.goAll(sim.channel() as never)).toThrow('start workers that receive it from a channel')
      expect(() => sim.goAll(undefined as never)).toThrow('pass an array')
      for (const limit of [0, 1.5, NaN]) expect(() => sim.goAll([], { limit })).toThrow('a whole number above 0')
      expect(() => sim.goAll([], { on: [] })).toThrow('at least one')
      expect(() => sim.goAll([], { limt: 1 } as never)).toThrow('limt')
    })
  })
})
