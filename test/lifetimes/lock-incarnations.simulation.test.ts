// An actor that starts again waits for a grant that it has left at the server, instead of failing as a deadlock.
import { behavior, type Context, type Ref, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { type HeldLock, type LockOptions, type LockServer, lockServer, mutex, readWrite, semaphore } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'

type Locks = Ref<LockServer>
const LEASE_MS = 6_000
const WORK_MS = 2_000
const KINDS = {
  mutex,
  semaphore: (locks: Locks, name: string, options: LockOptions) => semaphore(locks, name, 1, options),
  write: (locks: Locks, name: string, options: LockOptions) => readWrite(locks, name, options).write,
}
interface Init {
  readonly locks: Locks
  readonly kind?: keyof typeof KINDS
  readonly options?: LockOptions
  /** If set, `started` takes no lock. */
  readonly isLazy?: boolean
}
type Ctx = Context<Init & { lock?: HeldLock }, 'worked'>

let sim: Simulation
const codeOf = (error: { code: string }): string => error.code
const acquire = ({ locks, kind = 'mutex', options = {} }: Init, name = 'lead'): Promise<HeldLock> =>
  KINDS[kind](locks, name, options).acquire({ lease: LEASE_MS })
async function lead({ state }: Ctx): Promise<bigint> {
  if (!state.lock?.remaining()) state.lock = await acquire(state)
  return state.lock.token
}

const leader = behavior(import.meta, {
  name: 'leader',
  state: (init: Init): Ctx['state'] => ({ ...init }),
  started: (ctx: Ctx) => ctx.state.isLazy || lead(ctx),
  handlers: {
    lead,
    take: async (ctx: Ctx, name: string) => (await acquire(ctx.state, name)).token,
    work: (ctx: Ctx) => ctx.pipe(sim.sleep(WORK_MS), 'worked'),
    worked() {},
    fail: () => Promise.reject(new Error('a bug')),
  },
  supervision: { onFault: 'restart' },
})
const account = behavior(import.meta, {
  name: 'account',
  state: () => ({}),
  handlers: {
    async book(_ctx, init: Init, fails: boolean) {
      const lock = await acquire(init)
      if (fails) throw new Error('a bug')
      return await lock.release()
    },
  },
})

function simulated(run: (locks: Locks) => Promise<void>, isReplicated = false): Promise<void> {
  return simulate(
    1,
    async system => {
      sim = system.on('fault', () => {})
      await run(
        await (isReplicated
          ? sim.spawn(replicated(lockServer, { durable: false }))
          : sim.spawn(lockServer, undefined, { on: thread(0) })),
      )
    },
    { threads: 3, askDeadline: 20_000 },
  )
}

const ENDS: Record<string, (ref: Ref<typeof leader>) => Promise<unknown>> = {
  'a restart': ref => ref.ask.fail().catch(codeOf),
  'a move': ref => ref.with({ deadline: 500 }).move(thread(2)),
  'an upgrade': () => sim.upgrade(import.meta.url, { deadline: 1_000 }),
  'a lost thread'() {
    sim.loseThread(1)
    return sim.sleep(500)
  },
}

describe.for([{}, { owner: 'the leader' }])('a lock with the options %j', options => {
  describe.for(Object.entries(ENDS))('after %s', ([name, end]) => {
    test.for([
      { kind: 'mutex', isLazy: false, isReplicated: false },
      { kind: 'semaphore', isLazy: true, isReplicated: false },
      { kind: 'write', isLazy: false, isReplicated: true },
    ] as const)('is granted again once the old code has ended: %j', ({ isReplicated, ...init }) =>
      simulated(async locks => {
        const ref = await sim.spawn(leader, { locks, options, ...init }, { on: thread(1) })
        const [first, startedAt] = [await ref.ask.lead(), sim.now()]
        await ref.ask.work()
        await end(ref)
        expect(await ref.ask.lead()).toBeGreaterThan(first)
        expect(sim.now() - startedAt).toBeGreaterThan(WORK_MS)
        if (name !== 'a lost thread') expect(sim.now() - startedAt).toBeLessThan(WORK_MS + 1_000)
      }, isReplicated),
    )
  })

  test.for(['a restart', 'a move'])('is refused at once to the actor that holds it after %s', name =>
    simulated(async locks => {
      const ref = await sim.spawn(leader, { locks, options }, { on: thread(1) })
      await ENDS[name]!(ref)
      expect(await ref.with({ deadline: 500 }).ask.take('lead').catch(codeOf)).toBe('lock-reentered')
    }),
  )

  test('is granted to the next actor of a key', () =>
    simulated(async locks => {
      const key = (await sim.spawn(sharded(leader, { shards: 1, init: { locks, options } }))).at('k')
      const first = await key.ask.lead()
      await key.ask.work()
      await key.stop({ drain: false })
      expect(await key.ask.lead()).toBeGreaterThan(first)
    }))

  test('is granted after the rollback of a turn whose grant stays for its delay', () =>
    simulated(async locks => {
      const key = (await sim.spawn(sharded(persistent(account), { shards: 1 }))).at('k')
      const init = { locks, options: { ...options, delay: 100 } }
      await key.ask.book(init, true).catch(codeOf)
      expect(await key.ask.book(init, false)).toBe(true)
    }))
})

test.for(Object.entries(ENDS))('a grant that is left after %s closes no cycle for another actor', ([, end]) =>
  simulated(async locks => {
    const init = { locks, isLazy: true }
    const ref = await sim.spawn(leader, init, { on: thread(1) })
    const other = await sim.spawn(leader, init, { on: thread(3) })
    await Promise.all([ref.ask.lead(), ref.ask.work()])
    await end(ref)
    await other.ask.take('second')
    const waiting = ref.ask.take('second')
    await sim.sleep(100)
    expect(await other.ask.lead()).toBeTypeOf('bigint')
    await other.stop()
    await waiting
  }),
)

test('two actors with one named owner are told of their deadlock at once', () =>
  simulated(async locks => {
    const init = { locks, options: { owner: 'the job' } }
    await sim.spawn(leader, init)
    const helper = await sim.spawn(leader, { ...init, isLazy: true })
    expect(await helper.with({ deadline: 500 }).ask.lead().catch(codeOf)).toBe('lock-reentered')
  }))

test('a lock server that has lost its thread logs for how long it grants nothing', () =>
  simulated(async () => {
    const warnings: string[] = []
    sim.on('log', ({ text }) => warnings.push(text))
    await sim.spawn(lockServer, undefined, { on: thread(1) })
    sim.loseThread(1)
    await sim.sleep(1_000)
    expect(warnings).toEqual([expect.stringContaining('grants no lock for 60 s')])
  }))
