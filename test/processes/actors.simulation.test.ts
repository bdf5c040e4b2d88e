// Persistent actors in processes that share a store, and form no cluster.
import { after, behavior, type Keyed, type Ref, select, type System } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { forget, persistent, remind, transaction } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { beforeEach, describe, expect, test } from 'vitest'
import { gatewayTo } from '../../packages/actors/test/fixtures/follower.ts'
import { type Processes, withProcesses } from './simulated.ts'

const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 100) / 12) }, (_, at) => at + 1)
const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at + 1)
let starts = 0

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({ count: 0 }),
  started: () => void starts++,
  handlers: {
    add: ctx => ++ctx.state.count,
    set: (ctx, count: number) => (ctx.state.count = count),
    get: ctx => ctx.state.count,
    async addSlowly(ctx, ms: number) {
      await select({ later: after(ms) })
      return ++ctx.state.count
    },
    async getThrough(_, self: Ref<{ get(): number }>, ms: number): Promise<number> {
      await select({ later: after(ms) })
      return await self.ask.get()
    },
    addTo: (_, other: Ref<{ addSlowly(ms: number): number }>) => other.tell.addSlowly(30),
    setTimer: (ctx, ms: number): void => void ctx.after(ms, 'add'),
    setReminder: (ctx, ms: number): void => remind(ctx, 'add', { in: ms }),
    forget: ctx => forget(ctx),
  },
  options: { get: { readonly: true }, getThrough: { readonly: true } },
})

const talliesOf = (system: System): Promise<Keyed<typeof tally>> =>
  system.spawn(sharded(persistent(tally), { shards: 2 }))
async function start(processes: Processes, threads = 0) {
  const system = processes.start(threads)
  const tallies = await talliesOf(system)
  return { system, tallies, ref: tallies.at('k'), ask: tallies.at('k').ask }
}
/** Starts two processes, each of which adds 1. */
async function twins(processes: Processes) {
  const [a, b] = [await start(processes), await start(processes)]
  expect([await a.ask.add(), await b.ask.add()]).toEqual([1, 2])
  return [a, b] as const
}

describe('the only process that uses a store', () => {
  test('starts at once, locks nothing, and warns of nothing', () =>
    withProcesses(async processes => {
      const requests = processes.lockRequestsIn(5_000)
      expect(await processes.time(async () => (await start(processes)).ask.add())).toBeLessThan(50)
      expect([await requests, processes.logs]).toEqual([0, []])
    }))

  test('answers reads during a short outage of the store, and makes them wait for the end of a long one', () =>
    withProcesses(async processes => {
      const { system, ask } = await start(processes)
      await ask.add()
      system.store.isDown = true
      for (const _ of upTo(4))
        expect(await processes.sleep(300).then(() => processes.time(() => ask.get()))).toBeLessThan(20)
      await processes.sleep(5_000)
      void processes.sleep(1_000).then(() => (system.store.isDown = false))
      expect(await processes.time(async () => expect(await ask.get()).toBe(1))).toBeGreaterThan(1_000)
    }))

  test.each([
    ['close', 0, 50],
    ['crash', 3_100, 50],
    ['crash', 0, 3_500],
  ] as const)('follows a %s after %i ms within %i ms', (end, pause, ms) =>
    withProcesses(async processes => {
      const first = await start(processes)
      await first.ask.add()
      await first.system[end]()
      await processes.sleep(pause)
      expect(await processes.time(async () => (await start(processes)).ask.add())).toBeLessThan(ms)
      expect(processes.logs).toEqual([])
    }),
  )

  test('sees what a script has changed while it was frozen', () =>
    withProcesses(async processes => {
      const server = await start(processes)
      await server.ask.set(1)
      const thaw = processes.freeze(server.system)
      const script = await start(processes)
      await script.ask.set(2)
      await script.system.close()
      thaw()
      expect(await server.ask.get()).toBe(2)
    }))
})

describe('a script beside a server', () => {
  test.each([0, 3_000])('leaves no old state after %i ms, and then no cost', pause =>
    withProcesses(async processes => {
      const server = await start(processes)
      for (const _ of upTo(2)) {
        await server.ask.set(1)
        const starting = start(processes)
        expect(await processes.time(() => starting)).toBeLessThan(1_400)
        const script = await starting
        expect(await script.ref.with({ deadline: 100 }).ask.add()).toBe(2)
        expect(server.system.health().store?.otherProcesses).toBe(1)
        await script.system.close()
        await processes.sleep(pause)
      }
      await processes.sleep(2_000)
      expect(await server.ask.get()).toBe(2)
      expect(await Promise.all([processes.lockRequestsIn(2_000), server.ask.add()])).toEqual([0, 3])
      expect([processes.logs.length, processes.problems]).toEqual([3, []])
    }),
  )

  test('can close while its spawn waits', () =>
    withProcesses(async processes => {
      await start(processes)
      const script = processes.start()
      const spawned = talliesOf(script).catch(() => {})
      await processes.sleep(50)
      await script.close()
      expect(await processes.time(() => spawned)).toBeLessThan(100)
    }))

  test('waits for a turn that began before it came', () =>
    withProcesses(async processes => {
      const server = await start(processes, 1)
      await server.ask.add()
      const slow = server.ask.addSlowly(4_500)
      expect([await (await start(processes)).ask.add(), await slow]).toEqual([3, 2])
    }))

  test('agrees with a cluster, whose nodes lock nothing among themselves', () =>
    withProcesses(async processes => {
      const [a, b] = [await processes.cluster.join(1), await processes.cluster.join(1)]
      const groups = [await talliesOf(a.system), await talliesOf(b.system)]
      const addAll = (group: Keyed<typeof tally>) => Promise.all(upTo(4).map(key => group.at(`${key}`).ask.add()))
      expect(await Promise.all([processes.lockRequestsIn(1_500), addAll(groups[0]!)])).toEqual([0, [1, 1, 1, 1]])
      await addAll((await start(processes)).tallies)
      expect(await addAll(groups[1]!)).toEqual([3, 3, 3, 3])
    }))
})

describe('twins', () => {
  test.each(SEEDS)('three that keep calling one key all get their turns, and fresh reads: seed %i', seed =>
    withProcesses(async processes => {
      const counts: number[] = []
      const work = async (threads: number): Promise<void> => {
        const { system, ask } = await start(processes, threads)
        for (const _ of upTo(30)) {
          counts.push(...(await Promise.all([ask.add(), ask.addSlowly(20 * system.random())])))
          await system.sleep(100 * system.random() ** 4)
          const known = Math.max(...counts)
          expect(await ask.get()).toBeGreaterThanOrEqual(known)
        }
      }
      await Promise.all([0, 0, 1].map(work))
      expect([counts.toSorted((a, b) => a - b), processes.problems]).toEqual([upTo(180), []])
    }, seed),
  )

  test('transactions from both over the same keys all commit', () =>
    withProcesses(async processes => {
      const work = (await twins(processes)).flatMap(({ system, tallies }) =>
        upTo(10).map(() =>
          transaction(
            system,
            [tallies.at('x'), tallies.at('y')],
            async (x, y) => (await x.ask.addSlowly(30)) + (await y.ask.add()),
          ),
        ),
      )
      const sums = await Promise.all(work)
      expect([sums.toSorted((a, b) => a - b), processes.problems]).toEqual([upTo(20).map(n => 2 * n), []])
    }))

  test('a backlog from before their start is handled once, and counts as no crash', () =>
    withProcesses(async processes => {
      const first = await start(processes)
      await Promise.all(upTo(90).map(() => first.tallies.at('sender').ask.addTo(first.ref)))
      await first.system.close()
      const keepReading = async (): Promise<number> => {
        const { ask } = await start(processes)
        while ((await ask.get()) < 90);
        return await processes.sleep(500).then(() => ask.get())
      }
      expect([await Promise.all(upTo(3).map(keepReading)), processes.problems]).toEqual([[90, 90, 90], []])
    }))

  test('a key with a full mailbox gives way, and idle keys cost nothing', () =>
    withProcesses(async processes => {
      const [a, b] = await twins(processes)
      const flood = Promise.all(upTo(100).map(() => a.ask.addSlowly(30)))
      await processes.sleep(100)
      expect(await processes.time(() => b.ask.add())).toBeLessThan(300)
      expect((await flood).at(-1)).toBe(103)
      await processes.sleep(1_000)
      expect(await processes.lockRequestsIn(2_000)).toBe(0)
    }))

  test('a read that asks its own key ends while the other waits', () =>
    withProcesses(async processes => {
      const [a, b] = await twins(processes)
      const read = a.ask.getThrough(a.ref, 1_000)
      await processes.sleep(200)
      expect([await b.ask.add(), await read]).toEqual([3, 2])
    }))

  test('timers, reminders, stored tells and keyed calls take effect once', () =>
    withProcesses(async processes => {
      const [a, b] = await twins(processes)
      await a.ask.setTimer(1_000)
      await b.ask.setReminder(1_000)
      for (const { ref } of [a, b, a]) expect(await ref.with({ idempotencyKey: 'once' }).ask.add()).toBe(3)
      await Promise.all([a, b].flatMap(({ tallies, ref }) => upTo(15).map(() => tallies.at('sender').ask.addTo(ref))))
      await processes.sleep(2_000)
      expect([await a.ask.get(), await b.ask.get(), processes.problems]).toEqual([35, 35, []])
    }))

  test('an actor starts again only if the other has forgotten its key', () =>
    withProcesses(async processes => {
      const [a, b] = await twins(processes)
      starts = 0
      expect([await a.ask.get(), starts]).toEqual([2, 0])
      await b.ask.forget()
      expect([await a.ask.get(), starts]).toEqual([0, 1])
      await b.ask.get()
      expect([await a.ask.get(), starts]).toEqual([0, 2])
    }))

  test('a subscriber learns of changes, and that it may have missed events', () =>
    withProcesses(async processes => {
      const a = await start(processes)
      await a.ask.add()
      const { following, heard } = gatewayTo(a.system, a.ref)
      const b = await start(processes)
      await b.ask.get()
      await processes.sleep(1_000)
      following.arm()
      await processes.sleep(1_000)
      expect(heard.filter(({ missed, changed }) => missed || changed)).toEqual([])
      await b.ask.add()
      await processes.sleep(700)
      expect(heard.at(-1)).toMatchObject({ changed: true, missed: true })
    }))

  test('one that freezes with a lock loses it, and reads nothing old', () =>
    withProcesses(async processes => {
      const [a, b] = await twins(processes)
      await a.ask.get()
      const thaw = processes.freeze(a.system)
      expect(await b.ask.add()).toBe(3)
      thaw()
      expect(await a.ask.get()).toBe(3)
    }))

  test('one that has lost the store answers nothing until it is back', () =>
    withProcesses(async processes => {
      const [a, b] = await twins(processes)
      a.system.store.isDown = true
      await processes.sleep(13_000)
      expect([await b.ask.add(), b.system.health().store?.otherProcesses]).toEqual([3, 0])
      const added = a.ask.add()
      await processes.sleep(1_000)
      a.system.store.isDown = false
      expect([await added, await b.ask.get()]).toEqual([4, 4])
    }))
})

describe('a key that is taken back from a script', () => {
  let callback: () => void
  let stoppingMs: number
  beforeEach(() => void (stoppingMs = 0))
  const diary = behavior(import.meta, {
    name: 'diary',
    state: (): { lines: string[]; draft?: string } => ({ lines: [], draft: '' }),
    async stopping(ctx) {
      const { lines } = ctx.state
      if (stoppingMs > 0) await select({ later: after(stoppingMs) })
      ctx.state.lines = [...lines, 'stopping']
    },
    handlers: {
      write: (ctx, line: string) => void ctx.state.lines.push(line),
      dropDraft: ctx => delete ctx.state.draft,
      arm(ctx, other: Ref<{ write(line: string): void }>) {
        callback = () => (other.tell.write('told'), ctx.state.lines.push('callback'))
      },
      read: ctx => ctx.state.lines,
      node: ctx => environmentOf(ctx).node,
    },
    options: { read: { readonly: true } },
  })
  const diariesOf = (system: System) => system.spawn(sharded(persistent(diary), { shards: 4 }))
  async function runScript(processes: Processes, key: string): Promise<void> {
    const script = processes.start()
    await (await diariesOf(script)).at(key).ask.write('script')
    await script.close()
  }

  test.each([0, 500])('keeps what the script wrote if the server closes while it loads, in %i ms', ms =>
    withProcesses(async processes => {
      const server = processes.start()
      const { ask } = (await diariesOf(server)).at('k')
      await ask.write('server')
      await ask.dropDraft() // A read follows each claim, to see whether the missing field is new.
      await runScript(processes, 'k')
      ask.read().catch(() => {})
      const release = await processes.holdClaim()
      server.store.delay = 200
      release()
      await processes.sleep(150)
      stoppingMs = ms
      await server.close({ drain: false })
      stoppingMs = 0
      expect(await (await diariesOf(processes.start())).at('k').ask.read()).toEqual(['server', 'script', 'stopping'])
    }),
  )

  test('keeps what the script wrote if a callback changes the old state meanwhile', () =>
    withProcesses(async processes => {
      const diaries = await diariesOf(processes.start())
      const { ask } = diaries.at('k')
      await ask.write('server')
      await ask.arm(diaries.at('other'))
      await runScript(processes, 'k')
      const read = ask.read()
      const release = await processes.holdClaim()
      callback()
      release()
      const lines = ['server', 'script', 'stopping']
      expect([await read, await diaries.at('other').ask.read()]).toEqual([lines, []])
      expect(await (await diariesOf(processes.start())).at('k').ask.read()).toEqual(lines)
    }))

  test('stores nothing beside its next owner if the claim arrives after its node is expelled', () =>
    withProcesses(async processes => {
      const { cluster } = processes
      const [a, b] = [await cluster.join(2), await cluster.join(2)]
      const [diaries] = await Promise.all([diariesOf(a.system), diariesOf(b.system)])
      await processes.sleep(3_000)
      const { ask } = diaries.at('a')
      expect(await ask.node()).toBe('b')
      await ask.write('server')
      await runScript(processes, 'a')
      await processes.sleep(3_000)
      ask.read().catch(() => {})
      const release = await processes.holdClaim()
      const expelled = cluster.expel(b)
      await ask.read().catch(() => ask.read())
      release()
      await expelled
      const { state } = (await cluster.database.peek({ group: 'diary', key: 'a' }))!
      expect(JSON.parse(state)).toMatchObject({ lines: await ask.read() })
    }))
})
