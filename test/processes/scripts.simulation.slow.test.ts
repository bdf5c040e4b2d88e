// A script beside a server does no harm to its jobs: it may lack the groups that they call, and shares their queues.
import { behavior, type Ref, Refusal } from '@troupe/actors'
import { persistent, type Step } from '@troupe/actors/persistent'
import type { Simulation } from '@troupe/actors/testing'
import { sharded, singleton } from '@troupe/ring'
import { beforeEach, expect, test } from 'vitest'
import { deployed, done, job, part, reset, spawnJobs } from '../workflows/scripted.ts'
import { inWorld } from '../workflows/simulated.ts'
import { withProcesses } from './simulated.ts'

const few = { shards: 2 }
const account = behavior(import.meta, {
  name: 'account',
  state: () => ({ balance: 0 }),
  handlers: { add: (ctx, by: number) => (ctx.state.balance += by) },
})
const clerk = behavior(import.meta, {
  name: 'clerk',
  state: () => ({}),
  handlers: { pay: ctx => ctx.group(account).at('ann').tell.add(1) },
})
const spawnAccounts = async (system: Simulation) => (await system.spawn(sharded(persistent(account), few))).at('ann')
const pay = async (step: Step): Promise<number> => await step.group(account).at('ann').with(step).ask.add(1)
const KEYS = Array.from({ length: 12 }, (_, n) => `${n}`)

beforeEach(reset)

test.each<[string, (step: Step, ann: Ref<typeof account>) => unknown]>([
  ['step.group', pay],
  ['a tell', step => step.group(account).at('ann').with(step).tell.add(1)],
  ['a call whose errors become refusals', step => pay(step).catch(() => Promise.reject(new Refusal('unpaid')))],
  [
    'a ref in its input',
    (step, ann) =>
      ann
        .with(step)
        .ask.add(1)
        .catch(() => 'unpaid'),
  ],
  ['such a ref without a key', (_step, ann) => ann.ask.add(1)],
  ['another actor', step => step.group(clerk).at('bob').ask.pay()],
])('a job goes on in the server if it needs a group by %s', (_, work) =>
  withProcesses(async processes => {
    deployed.job = ctx =>
      ctx.receive('to').then(ann => ctx.step('pay', step => work(step, ann as never), { attempts: 1 }))
    const [server, script] = [processes.start(), processes.start()]
    const [ann, ofServer, ofScript] = [await spawnAccounts(server), await spawnJobs(server), await spawnJobs(script)]
    for (const system of [server, script]) await system.spawn(sharded(persistent(clerk), few))
    for (const key of KEYS) await ofServer.at(key).ask.signal('to', ann)
    await Promise.all(KEYS.map(key => ofScript.at(key).with({ deadline: 15_000 }).ask.run()))
    await processes.sleep(1_000)
    expect(await ann.ask.add(0)).toBe(KEYS.length)
    // the faults of the clerk and of a proxy are reported
    expect(processes.problems.filter(text => !text.includes('no group'))).toEqual([])
  }),
)

test('the server runs a child whose workflow the script lacks', () =>
  withProcesses(async processes => {
    deployed.job = ctx => ctx.child(part)
    deployed.part = async () => 'done'
    await spawnJobs(processes.start())
    const jobs = await processes.start().spawn(sharded(job, few))
    expect(await jobs.at('a').with({ deadline: 10_000 }).ask.run()).toBe('done')
    await processes.sleep(10_000)
    expect(processes.problems).toEqual([])
  }))

test('a job whose group no process has waits for it, and is reported once', () =>
  inWorld(async ({ sim, run, sleep, logs }) => {
    deployed.job = ctx => ctx.step('pay', step => (done.push('attempt'), pay(step)), { attempts: 1 })
    sim.on('fault', () => {})
    await run().ask.start()
    await sleep(45_000)
    const why = expect.stringContaining("step 'pay' waits for the group 'account'")
    expect([await run().ask.status(), logs, done]).toMatchObject([{ status: 'running', why }, [why], ['attempt']])
    await spawnAccounts(sim)
    expect(await run().with({ deadline: 7_000 }).ask.result()).toBe(1)
  }))

test.each<[string, (system: Simulation) => Promise<unknown>, string?]>([
  ['a group that is not persistent', system => system.spawn(sharded(account, few))],
  ['a named one', system => system.spawn(sharded(account, { name: 'bank' })), 'bank'],
  ['a persistent singleton', system => system.spawn(singleton(persistent(account), { name: 'bank' })), 'bank'],
])('step.group finds %s on each thread', (what, spawn, name) =>
  withProcesses(async processes => {
    deployed.job = ctx =>
      ctx.step('pay', step => {
        const ref = step.group(account, name).at('')
        if (!what.includes('singleton')) expect(() => ref.with(step)).toThrow('would run a repeated call again')
        return ref.ask.add(1)
      })
    await processes.start().spawn(sharded(part, few))
    const server = processes.start(3)
    await spawn(server)
    const jobs = await server.spawn(sharded(job))
    for (const key of KEYS) expect(await jobs.at(key).ask.run()).toBe(Number(key) + 1)
  }),
)

test.each([1, 2, 3, 4])('both work off one queue, and log nothing: seed %i', seed =>
  withProcesses(async processes => {
    const limit = { concurrency: 3, ...(seed > 2 && { rate: { count: 10, per: 1_000 } }) }
    const systems = [processes.start(), processes.start()]
    if (seed % 2 === 0) deployed.limit = limit
    const work = (step: Step): Promise<number> => processes.sleep(systems[0]!.random() * 900).then(() => pay(step))
    deployed.job = ctx => ctx.step('pay', work, seed % 2 === 0 ? {} : { limit })
    const [ann] = await Promise.all(systems.map(spawnAccounts))
    const groups = await Promise.all(systems.map(spawnJobs))
    const runs = Array.from({ length: 40 }, async (_, n) => {
      await processes.sleep(n * 150)
      await groups[n % 2]!.at(`${n}`).ask.start()
      await groups[0]!.at(`${n}`).with({ deadline: 25_000 }).ask.result()
    })
    await Promise.all([...runs, processes.sleep(7_000).then(() => systems[1]!.close())])
    expect([await ann!.ask.add(0), processes.problems]).toEqual([40, []])
  }, seed),
)

test('stopping hooks that write to keys which the script has used are reported once', () =>
  withProcesses(async processes => {
    const visitor = behavior(import.meta, {
      name: 'visitor',
      state: () => ({ visits: 0, stops: 0 }),
      stopping: ctx => void ctx.state.stops++,
      handlers: { visit: ctx => ++ctx.state.visits },
    })
    for (const system of [processes.start(), processes.start()]) {
      const visitors = await system.spawn(sharded(persistent(visitor), few))
      for (const key of KEYS) await visitors.at(key).ask.visit()
    }
    await processes.sleep(150_000)
    expect(processes.problems).toEqual([expect.stringContaining('its last changes are not stored')])
  }))
