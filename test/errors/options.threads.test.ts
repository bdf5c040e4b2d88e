// Every function that takes options refuses a misspelt name and a value of the wrong kind, and names the option.
//
// A row gives a valid value for each option of one call. The test derives the mistakes from those values.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { balancePolicy, behavior, codec, createSystem, event, pool, resource, select, wrapper } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { connect, dashboard, inspect, markForRecovery } from '@troupe/actors/dashboard'
import { declareTraits } from '@troupe/actors/hosting'
import { anyone, door, gateway } from '@troupe/actors/http'
import { observe, prometheus, serveMetrics } from '@troupe/actors/metrics'
import { nats, reader } from '@troupe/actors/nats'
import * as stored from '@troupe/actors/persistent'
import { useEvents } from '@troupe/actors/react'
import { crashTest, judge, register, replayRuns, simulate, simulateNodes } from '@troupe/actors/testing'
import { fenced, lockServer, mutex, readWrite, semaphore } from '@troupe/lock'
import { Decree, openStore, quorumsOf, readReplicated, Replica, replicated } from '@troupe/paxos'
import { available, copies, ring, sharded, singleton } from '@troupe/ring'
import { afterAll, describe, expect, test } from 'vitest'
import { lookUp, mergingShop, search, shop } from './shop.ts'

type Any = any
type Call = (options: Any) => unknown

/** What the next turn of `runner`, or the next run of `flow`, does. The system has one thread, so both see it. */
let work: (ctx: Any) => unknown
const runner = behavior(import.meta, {
  name: 'runner',
  state: () => ({ n: 0 }),
  index: ({ n }) => ({ n }),
  handlers: { run: async ctx => void (await work(ctx)) },
})
const flow = stored.workflow(import.meta, { name: 'flow', run: async ctx => void (await work(ctx)) })

const folder = mkdtempSync(join(tmpdir(), 'troupe-options-'))
const system = await createSystem({ threads: 0, dataDir: folder })
afterAll(() => system.close().then(() => rmSync(folder, { recursive: true })))
const ref = await system.spawn(shop)
const runners = await system.spawn(sharded(stored.persistent(runner)))
const flows = await system.spawn(sharded(flow))
const locks = await system.spawn(lockServer)
const held = await mutex(locks, 'held').acquire()
const inspector = await inspect(system)
const channel = system.channel<number>({ capacity: 1_000 })
for (let n = 0; n < 500; n++) await channel.send(n)
const remote = (client('http://localhost') as Any).shop
const dashboardAt = { url: 'http://localhost', token: 'a' }

let runs = 0
/** Makes a call with the `ctx` of a turn or a workflow, and rejects with what it throws there. */
function inside(start: () => Promise<unknown>, call: (ctx: Any, options: Any) => unknown): Call {
  return async options => {
    let thrown: Error | undefined
    work = ctx => Promise.try(call, ctx, options).catch((error: unknown) => (thrown = error as Error))
    await start()
    if (thrown !== undefined) throw thrown
  }
}
const inTurn = inside.bind(undefined, () => runners.at('a').ask.run())
const inFlow = inside.bind(undefined, () => flows.at(`run ${runs++}`).ask.run())

const fn = (): number => 0
const { signal } = new AbortController()
const wait = { deadline: 1, signal }
const heap = { maxOldGenerationSizeMb: 64, maxYoungGenerationSizeMb: 8, codeRangeSizeMb: 8, stackSizeMb: 4 }
const limits = {
  threads: 0,
  askDeadline: 1,
  turnLimit: 1,
  messageMemory: 1,
  mailbox: {},
  snapshot: 1,
  vault: 1,
  shedding: true,
  offload: {},
}
const threadRules = { replaceThreads: true, blockedAfter: 1, endBlockedAfter: 1 }
const signalRules = { deadline: 9, delay: 1, probes: 1, servers: [], after: fn }
const lockRules = { owner: 'a', delay: 1, renew: true, platform: {} }
const machine = { apply: fn, query: fn, snapshot: fn, restore: fn }
const define: Call = parts => behavior(import.meta, { name: 'made', state: fn, handlers: { get: fn }, ...parts })
const open: Call = async options => (await createSystem({ threads: 0, ...options })).close()
const inSimulation =
  (call: (sim: Any, options: Any) => unknown): Call =>
  options =>
    simulate(1, sim => call(sim, options))
const inCluster =
  (call: (nodes: Any, options: Any) => unknown): Call =>
  options =>
    simulateNodes(1, nodes => call(nodes, options), { nodes: 1, threads: 0 })

/** `required` is passed beside each mistake. A name with `async` in front must reject, and not throw. */
type Row = [name: string, valid: object, call: Call, required?: object]

// oxfmt-ignore
const ROWS: Row[] = [
  ['behavior', { version: 1, started: fn, stopping: fn, snapshot: fn, restore: fn, upgrade: fn, index: fn, options: {}, mailbox: {}, supervision: {}, checkpoint: 1 }, o => behavior(import.meta, o), { name: 'made', state: fn, handlers: {} }],
  ['behavior: options', { readonly: true, idempotent: true, deadline: 1, interleave: true, cancellable: true, presence: 'join' }, get => define({ options: { get } })],
  ['behavior: mailbox', { capacity: 1, bytes: 1, overflow: 'dropNewest' }, mailbox => define({ mailbox })],
  ['behavior: supervision', { onFault: 'stop', max: 1, within: 1, backoff: {} }, supervision => define({ supervision })],
  ['behavior: backoff', { first: 1, longest: 1 }, backoff => define({ supervision: { backoff } }), { first: 1, longest: 1 }],
  ['wrapper', { readonly: fn, perCopy: true, handlers: {} }, o => wrapper(import.meta, o), { name: 'made', state: fn, around: fn }],
  ['declareTraits', { label: 'a', internal: true }, o => declareTraits(shop, o)],
  ['event', { durable: {} }, o => event('made', o)],
  ['resource', { close: fn }, o => resource('made', o), { open: fn }],
  ['codec', { name: 'a', pack: fn, unpack: fn }, o => codec(class {}, o), { name: 'made', pack: fn, unpack: fn }],
  ['pool', { size: 1, strategy: 'byKey' }, o => pool(shop, o)],
  ['balancePolicy', { moves: 1, rest: 1 }, balancePolicy],
  ['async createSystem', { ...limits, ...threadRules, balance: 'on', tracing: {}, node: {}, dataDir: 'a', store: {}, onBackup: () => {}, resourceLimits: {}, allowExitOnIdle: true, exitListeners: 'never', endWhileInspected: true, correctClock: true }, async o => (await createSystem(o)).close(), { threads: 0 }],
  ['createSystem: mailbox', { capacity: 1, bytes: 1 }, mailbox => open({ mailbox })],
  ['createSystem: balance', { every: 1, moves: 1, policy: fn, eager: true }, balance => open({ balance })],
  ['createSystem: resourceLimits', heap, resourceLimits => open({ resourceLimits })],
  ['createSystem: offload', { maxThreads: 1, minThreads: 1, resourceLimits: {} }, offload => open({ offload })],
  ['createSystem: offload.resourceLimits', heap, resourceLimits => open({ offload: { resourceLimits } })],
  ['createSystem: node', { auto: true, name: 'a', cluster: 'a', listen: 'a', advertise: 'a', join: 'a', expect: 1, secret: 'a', tls: {}, insecure: true, paths: true, over: {}, zone: 'a', hosts: true, within: 1, recover: {} }, node => open({ node }), { name: 'a', cluster: `options-${process.pid}` }],
  ['createSystem: tls', { serverName: 'a' }, tls => open({ node: { name: 'a', tls } })],
  ['async spawn', { name: 'a', pinned: true, wait: true }, o => system.spawn(shop, undefined, o)],
  ['async spawn of a group', { on: {}, name: 'a', pinned: true }, o => system.spawn(sharded(shop), o)],
  ['async spawn of a replicated actor', { name: 'a', pinned: true }, o => system.spawn(replicated(shop, { replicas: 1, durable: false }), undefined, o)],
  ['go', { name: 'a', pinned: true }, o => system.go(search(), o).stop()],
  ['goAll', { limit: 1, signal }, o => system.goAll([], o)],
  ['channel', { capacity: 1, overflow: 'wait' }, o => system.channel(o)],
  ['async send', wait, o => channel.send(1, o)],
  ['async receive', wait, o => channel.receive(o)],
  ['values', { prefetch: 1, signal }, o => channel.values(o)],
  ['async select', { signal }, o => select({ value: channel.receiving() }, o)],
  ['offload.with', wait, o => lookUp.with(o)],
  ['ref.with', { ...wait, caller: {}, idempotencyKey: 'a' }, o => runners.at('a').with(o)],
  ['async ref.stop', { drain: true }, o => ref.stop(o)],
  ['async stop of a key', { drain: true }, o => runners.at('b').stop(o)],
  ['async upgrade', { deadline: 1, goroutines: 1 }, o => system.upgrade(import.meta.url, o)],
  ['close', { deadline: 1 }, inSimulation((sim, o) => sim.close(o))],
  ['leave', { deadline: Infinity }, inSimulation((sim, o) => sim.leave(o))],
  ['drain', { deadline: Infinity }, inCluster((nodes, o) => nodes.system('a').drain(o))],
  ['async leaveOnSignal', signalRules, o => system.leaveOnSignal(o)],
  ['async leaveOnSignal: probes', { port: 1, host: 'a' }, o => system.leaveOnSignal({ probes: o === 5_000 ? -o : o }), { port: 0, host: '127.0.0.1' }],
  ['async canStop', { wait: 1 }, o => system.canStop(undefined, o)],
  ['async decommission', { onProgress: fn, signal }, o => system.decommission('a', o)],
  ['async rebalanceReplicas', { onProgress: fn, signal }, o => system.rebalanceReplicas(o)],

  ['gateway', { identify: fn, feedLifetime: 1, base: 'a', origins: [], limits: {}, proxies: 1, address: fn }, o => gateway(system, {}, o)],
  ['door', { unchecked: true }, o => door(ref, o), { calls: ['find'], allow: anyone }],
  ['client', { headers: fn, fetch: fn, calls: 'http', state: fn, changed: fn, problem: fn }, o => client('http://localhost', o)],
  ['remote.with', { ...wait, idempotencyKey: 'a', problem: fn, state: fn }, o => remote.with(o)],
  ['remote.on', { past: 1, missed: fn }, o => remote.with({ signal: AbortSignal.abort() }).on('a', fn, o)],
  ['useEvents', { past: 1, keep: 1, onEvent: fn }, o => useEvents(undefined, 'a' as never, o)],
  ['async inspect', { actions: true, state: true, maxStateChars: 1 }, o => inspect(system, o)],
  ['async dashboard', { port: 1, host: 'a', token: 'a', allowedHosts: [], gateway: {}, path: 'a' }, async o => (await dashboard(system, o)).close()],
  ['logs', { follow: true, signal }, o => inspector.logs(o)],
  ['connect', { url: 'a', token: 'a' }, connect, dashboardAt],
  ['logs of a connection', { follow: true, signal }, o => connect(dashboardAt).logs(o)],
  ['async markForRecovery', { dataDir: 'a', node: 'a' }, markForRecovery, { dataDir: join(folder, 'none'), node: 'a' }],
  ['async observe', { meterProvider: {}, locks: {}, groups: {} }, o => observe(system, o)],
  ['async prometheus', { locks: {}, groups: {} }, o => prometheus(system, o)],
  ['async serveMetrics', { port: 1, host: 'a', locks: {}, groups: {} }, o => serveMetrics(system, o), { port: 0 }],
  ['nats', { servers: 'a', credentials: 'a', tls: {}, domains: {} }, nats, { servers: 'localhost' }],
  ['nats: tls', { ca: 'a', cert: 'a', key: 'a' }, tls => nats({ servers: 'localhost', tls })],
  ['reader', { from: 'a' }, o => reader(shop, {}, o)],

  ['postgres', { schema: 'a', lanes: 1, timeout: 1, migrate: true, password: 'a', ca: 'a' }, o => stored.postgres('postgres://', o)],
  ['postgresSchema', { schema: 'a', role: 'a' }, stored.postgresSchema],
  ['rows.list', { limit: 1, reverse: true }, inTurn((ctx, o) => stored.rows(ctx, 'a').list(o))],
  ['remind', { every: 1 }, inTurn((ctx, o) => stored.remind(ctx, 'run', o))],
  ['remind: cancel', { cancel: true }, inTurn((ctx, o) => stored.remind(ctx, 'run', o)), { id: 1, cancel: true }],
  ['keysOf', { status: 'done', after: 'a' }, o => stored.keysOf(runners, o)],
  ['async findKeys', { where: {}, orderBy: 'n', reverse: true, limit: 1, after: 'a', deadline: 1, partial: true }, o => stored.findKeys(runners, o)],
  ['async countKeys', { where: {}, deadline: 1, partial: true }, o => stored.countKeys(runners, o)],
  ['async transaction', { ...wait, caller: {}, idempotencyKey: 'a' }, o => stored.transaction(system, [runners.at('a')], fn, o)],
  ['async importActors', { name: 'a', refs: {} }, o => stored.importActors(system, stored.persistent(runner), [], o)],
  ['workflow', { version: 1, keep: 1, keepFailed: 1, limit: {}, index: fn, input: {}, signals: {} }, o => stored.workflow(import.meta, o), { name: 'made', run: fn }],
  ['ctx.step', { undo: fn, undoRefused: true, attempts: 1, backoff: {}, deadline: 1, limit: {} }, inFlow((ctx, o) => ctx.step('a', fn, o))],
  ['ctx.step: backoff', { first: 1, longest: 1, jitter: 1 }, inFlow((ctx, backoff) => ctx.step('a', fn, { backoff }))],
  ['ctx.step: limit', { name: 'a', concurrency: 1, rate: {}, priority: Infinity, group: 'a' }, inFlow((ctx, limit) => ctx.step('a', fn, { limit })), { concurrency: 1 }],
  ['ctx.step: rate', { count: 1, per: 1 }, inFlow((ctx, rate) => ctx.step('a', fn, { limit: { rate } })), { count: 1, per: 1 }],
  ['ctx.receive', { within: Infinity }, inFlow((ctx, o) => void ctx.receive('a', o))],
  ['ctx.child', { key: 'a', group: 'a', undo: fn }, inFlow((ctx, o) => ctx.child(flow, undefined, o))],
  ['RetryAfter', { pausesQueue: true }, o => new stored.RetryAfter(1, o)],
  ['async timeline', { after: 1, limit: 1, values: true }, o => flows.at('a').ask.timeline(o)],
  ['async retryRuns', { where: {}, force: true }, o => stored.retryRuns(flows, o)],
  ['async deleteRuns', { where: {} }, o => stored.deleteRuns(flows, o)],
  ['async setLimit', { concurrency: 1, rate: {} }, o => stored.queueOf(flows, 'a').setLimit(o), { concurrency: 1 }],

  ['async simulate', { ...limits, ...threadRules, balance: 'on', latency: 1, steps: 1, disturb: true }, o => simulate(1, fn, o)],
  ['async simulate: disturb', { moves: true, evictions: true, leaves: true }, disturb => simulate(1, fn, { disturb })],
  ['async simulateNodes', { nodes: 1, threads: 1, latency: 1 }, o => simulateNodes(1, fn, o)],
  ['leaveOnSignal of a simulation', signalRules, inSimulation((sim, o) => sim.leaveOnSignal(o))],
  ['join of a simulated node', { threads: 1 }, inCluster((nodes, o) => nodes.join('b', o))],
  ['leave of a simulated node', { deadline: Infinity }, inCluster((nodes, o) => nodes.leave('a', o))],
  ['async crashTest', { key: 'a', signals: [], cancelAt: 1, setup: fn, reset: fn, observe: fn, compare: fn, within: 1, seed: Infinity }, o => crashTest(sharded(flow), o)],
  ['async replayRuns', { store: {}, group: 'a', onStuck: fn }, o => replayRuns(flow, o), { store: stored.sqlite(join(folder, 'none')) }],
  ['judge', { steps: 1 }, o => judge([], register(), o)],
  ['register', { appends: 'list' }, register],

  ['mutex', lockRules, o => mutex(locks, 'a', o)],
  ['semaphore', lockRules, o => semaphore(locks, 'a', 2, o)],
  ['readWrite', lockRules, o => readWrite(locks, 'a', o)],
  ['async acquire', { wait: 1, lease: 1, signal, permits: 1 }, o => semaphore(locks, 'b', 99).acquire(o)],
  ['async tryAcquire', { lease: 1, signal, permits: 1 }, o => semaphore(locks, 'b', 99).tryAcquire(o)],
  ['async using', { wait: 1, lease: 1, signal }, o => mutex(locks, 'c').using(fn, o)],
  ['fenced', { open: [] }, o => fenced(shop, o)],
  ['with of a guarded ref', wait, o => held.guard(ref).with(o)],

  ['replicated', { name: 'a', replicas: 1, nodes: [], placement: 'hash', durable: true, quorums: {}, reads: 'quorum', electionTimeout: 1, acceptReplay: true }, o => replicated(shop, o)],
  ['replicated: quorums', { prepare: 1, accept: 1 }, quorums => replicated(shop, { quorums })],
  ['replicated: reads', { lease: 1, drift: 0 }, reads => replicated(shop, { reads }), { lease: 1, drift: 0 }],
  ['readReplicated', { name: 'a' }, o => readReplicated(system, folder, shop, o)],
  ['async openStore', { segment: 1, reserve: 1 }, o => openStore(join(folder, 'log'), o)],
  ['quorumsOf', { prepare: 1, accept: 1 }, o => quorumsOf(['a'], o)],
  ['Replica', { contacts: [], electionTimeout: 1, silenceOf: fn, sessions: {}, compactAfter: 1, retain: 1, waiting: 1, batch: 1, window: 1, sizeOf: fn, retainFrom: fn }, o => new Replica(o, 0), { member: 'a', founders: ['a'], machine }],
  ['Decree', { life: 'a', state: {}, random: fn, patience: 1 }, o => new Decree(o), { member: 'a', life: 'a', quorums: quorumsOf(['a']), random: fn }],

  ['sharded', { name: 'a', shards: 1, idle: 1, table: {} }, o => sharded(shop, o)],
  ['singleton', { name: 'a' }, o => singleton(shop, o)],
  ['copies', { name: 'a', within: 1 }, o => copies(system, shop, o), { within: 1 }],
  ['available', { name: 'a', copies: 1, write: 1, read: 1, least: 1, standIn: 1, durable: true, merged: 'a' }, o => available(mergingShop, o)],
  ['ring', { strategy: 'ring', hash: 'md5', virtualNodes: 1, tableSize: 2 }, o => ring(['a'], o)],
  ['assign', { bound: 2 }, o => ring(['a']).assign(['k'], o)],
]

/** Values that cannot stand for `valid`. In the table, Infinity marks a number that may be negative. */
function mistakesFor(valid: unknown): unknown[] {
  if (typeof valid === 'number') return ['1', NaN, null, ...(valid === Infinity ? [] : [-1])]
  if (typeof valid === 'boolean') return ['false', 1, null]
  return typeof valid === 'string' ? [5, null] : ['none', 5, null]
}

/** Returns the message of the error that a call throws or rejects with. */
async function refusalOf(call: Call, options: unknown, mustReject = false): Promise<string> {
  let hasReturned = false
  try {
    const result = call(options)
    hasReturned = true
    await result
    return 'accepted'
  } catch (error) {
    if (mustReject && !hasReturned) return 'thrown, and not rejected'
    // What a handler or a simulation throws is the cause of its caller's error. Rings and quorums have their own classes.
    const { code, message } = ((error as Error).cause ?? error) as Any
    return ['invalid-call', 'bad-option', 'bad-quorum'].includes(code) ? message : `failed with ${code ?? 'no code'}`
  }
}

test.for(ROWS)('%s throws for an unknown or invalid option', async ([name, valid, call, required]) => {
  const missed: string[] = []
  const expectRefusal = async (what: string, options: unknown, wanted: string): Promise<void> => {
    const refusal = await refusalOf(call, options, name.startsWith('async '))
    if (!refusal.includes(wanted)) missed.push(`${what}: ${refusal}`)
  }
  await expectRefusal('a number for the options', 5_000, required ? ':' : '5000')
  for (const [option, value] of Object.entries(valid)) {
    const misspelt = `${option}_`
    await expectRefusal(misspelt, { ...required, [misspelt]: value }, `'${misspelt}' (did you mean '${option}'?)`)
    for (const wrong of mistakesFor(value))
      await expectRefusal(`${option} = ${String(wrong)}`, { ...required, [option]: wrong }, option)
  }
  expect(missed).toEqual([])
})

test.for<[string, () => unknown, string]>([
  ['options of persistent', () => (stored.persistent as Any)(shop, { idle: 1 }), "'idle'"],
  ['an unknown handler in open', () => fenced(shop, { open: ['fnd' as never] }), "'fnd' (did you mean 'find'?)"],
  ['a wait of tryAcquire', () => mutex(locks, 'd').tryAcquire({ wait: 5 } as Any), "'wait'"],
  ['permits of a write lock', () => readWrite(locks, 'e').write.acquire({ permits: 2 } as Any), "'permits'"],
  ['more written copies than there are', () => available(mergingShop, { copies: 2, write: 3 }), 'write'],
  ['a third argument for a group', () => (system as Any).spawn(sharded(shop), {}, { name: 'a' }), 'second argument'],
  ['a pinned group', () => system.spawn(sharded(shop), { pinned: true }), 'pinned'],
  ['a pinned singleton', () => system.spawn(singleton(shop), { pinned: true }), 'pinned'],
  ['a pinned replicated actor', () => system.spawn(replicated(shop), undefined, { pinned: true }), 'pinned'],
  ['a pinned available actor', () => system.spawn(available(mergingShop), undefined, { pinned: true }), 'pinned'],
  ['a meter provider of prometheus', () => prometheus(system, { meterProvider: {} } as Any), "'meterProvider'"],
  ['limits of one simulated node', () => inCluster((nodes, o) => nodes.join('b', o))({ latency: 1 }), "'latency'"],
  ['a wildcard in origins', () => gateway(system, {}, { origins: ['https://*.example'] }), 'origins'],
  ['an empty key of a client', () => remote.with({ idempotencyKey: '' }), 'idempotencyKey'],
  ['a signal in place of options', () => channel.receive(signal as Any), 'receive: '],
  ['a promise of options', () => createSystem(Promise.resolve({}) as Any), 'a promise'],
])('the option %s would have no effect, and is refused', async ([, call, wanted]) => {
  expect(await refusalOf(call, undefined)).toContain(wanted)
})

describe('the error message about a wrong option', () => {
  test.for([
    [
      { dedline: 1 },
      "with: there is no option 'dedline' (did you mean 'deadline'?); there are deadline, signal, caller",
    ],
    [{ idempotency_key: 'a' }, "did you mean 'idempotencyKey'?"],
    [{ abortSignal: signal }, "did you mean 'signal'?"],
    [{ timeout: 1 }, "with: there is no option 'timeout'; there are deadline,"],
    [{ toString: 1 }, "there is no option 'toString'"],
    [{ deadline: '100' }, "with: deadline is the string '100'; it must be a number above 0"],
  ] as const)('for %o', ([options, text]) => expect(() => ref.with(options as Any)).toThrow(text))

  test('lists the valid values', () => {
    expect(() => client('http://localhost', { calls: 'ws' as Any })).toThrow('it must be one of http, websocket')
  })
})

test('an option that is undefined counts as absent, even if its name is unknown', async () => {
  expect(await ref.with({ deadline: undefined, timeout: undefined } as Any).ask.visits()).toBe(0)
  expect(nats({ servers: 'localhost', tls: { ca: undefined } as Any })).toHaveProperty('module')
  await inTurn((ctx, o) => stored.remind(ctx, 'run', o))({ in: 1e9, at: undefined, zone: undefined })
})

test('objects with further properties are accepted as options wherever the manual passes them', async () => {
  await using served = await dashboard(system)
  expect((await connect(served).view('nodes')).nodes).toHaveLength(1)
  expect([shop].map(stored.persistent)).toHaveLength(1)
  const to = runners.at('a')
  await inFlow(async ctx => {
    work = fn
    await ctx.step('whole', (step: Any) => to.with(step).ask.run())
    await ctx.step('spread', (step: Any) => to.with({ ...step, idempotencyKey: `${step.idempotencyKey}/1` }).ask.run())
    await ctx.step('joint', (step: Any) => stored.transaction(step, [to], one => one.ask.run(), { ...step }))
  })(undefined)
})
