// Troupe's own values, each with how an actor makes it and how it uses it afterwards. The query configures the keeper.
import * as actors from '@troupe/actors'
import { after, behavior, type Context, goroutine, type Ref, select, type Task } from '@troupe/actors'
import { queueOf, workflow } from '@troupe/actors/persistent'
import {
  fenced,
  guard,
  type LockServer,
  lockServer,
  LockTable,
  mutex,
  readWrite,
  semaphore,
  snapshotOf,
  tableOf,
} from '@troupe/lock'
import { emptyStore, quorumsOf, replicas, replicated, salvaged, stale, stored } from '@troupe/paxos'
import { available, ownersOf, ring, session, sharded, stated } from '@troupe/ring'
import { counter, mergeable, register, set } from '@troupe/ring/mergeable'

const query = new URL(import.meta.url).searchParams
const copy = query.get('copy') ?? ''

export const tally = behavior(import.meta, {
  name: `tally ${copy}`,
  state: () => mergeable({ count: counter() }),
  handlers: { add: ctx => void ctx.state.count.add(1), read: ctx => ctx.state.count.value },
  options: { read: { readonly: true } },
})
const user = actors.identity<string>(`user ${copy}`)
export const echo = behavior(import.meta, {
  name: `echo ${copy}`,
  state: () => ({}),
  handlers: {
    say: (_ctx, word: string) => word,
    read: () => 'read',
    caller: ctx => user.of(ctx),
    never: ctx => ctx.later(),
  },
  options: { read: { readonly: true } },
})
export const fencedEcho = fenced(echo)
export const job = workflow(import.meta, { name: `job ${copy}`, limit: { concurrency: 1 }, run: async () => {} })
const relay = goroutine(
  import.meta,
  `relay ${copy}`,
  async (ctx: actors.GoContext<string>) => (await ctx.mailbox.receive()).value,
)
const finish = goroutine(import.meta, `finish ${copy}`, async (_ctx, how: 'well' | 'badly') => {
  if (how === 'badly') throw Declined()
  return { how }
})
const Declined = actors.refusal(`declined-${copy}`, () => 'declined')

/** What the rows need of other actors. */
export interface Props {
  readonly locks: Ref<LockServer>
  readonly echo: Ref<typeof echo>
  readonly fenced: Ref<typeof fencedEcho>
  readonly group: actors.Keyed<typeof echo>
  readonly replicated: Ref<typeof echo>
  readonly available: Ref<typeof tally>
  readonly jobs: actors.Keyed<typeof job>
  /** A thread that no disturbance touches. */
  readonly safe: actors.Place
}
export async function spawnProps(system: actors.System, safe: actors.Place): Promise<Props> {
  return {
    locks: await system.spawn(lockServer),
    echo: await system.spawn(echo),
    fenced: await system.spawn(fencedEcho),
    group: await system.spawn(sharded(echo)),
    replicated: await system.spawn(replicated(echo, { replicas: 1, durable: false })),
    available: await system.spawn(available(tally, { durable: false })),
    jobs: await system.spawn(sharded(job)),
    safe,
  }
}

interface Row {
  make(ctx: Context, props: Props): unknown
  use(value: never, ctx: Context, props: Props): unknown
  readonly expected: unknown
}
const row = <T>(
  make: (ctx: Context, props: Props) => T,
  use: (value: Awaited<T>, ctx: Context, props: Props) => unknown,
  expected: unknown,
): Row => ({ make, use, expected })
const plain = (make: () => unknown): Row => row(make, value => value, make())
const codeOf = (promise: Promise<unknown>): Promise<unknown> => promise.catch((error: { code: string }) => error.code)
async function ended<R>(task: Task<R>): Promise<{ task: Task<R> }> {
  await task.done.catch(() => {})
  return { task }
}
const tableAt = (counter: bigint) => new LockTable({ counter, most: 10, quietUntil: 0 })
const KEYS = Array.from({ length: 50 }, (_, n) => `key ${n}`)
const jump = () => ring(['c', 'a', { id: 'b', zone: 'east' }], { strategy: 'jump' })
const weighted = () => ring(['a', { id: 'b', weight: 3 }], { virtualNodes: 7, hash: 'xxh64' })

/** The first word of a row's name is the public name that makes its value. */
class Point {
  x = 1
}

export const ROWS = {
  asPlain: row(
    () => actors.asPlain([new Point()]),
    ([point]) => point!.x,
    1,
  ),
  shared: row(
    () => actors.shared(Uint16Array.of(1, 2)),
    table => [...table],
    [1, 2],
  ),
  'spawn: a ref': row(
    (_, { echo: ref }) => ref,
    ref => ref.ask.say('x'),
    'x',
  ),
  'sharded: a group and a key': row(
    (_, { group }) => ({ group, key: group.at('k') }),
    async ({ group, key }) => [await group.at('j').ask.say('x'), await key.ask.say('y')],
    ['x', 'y'],
  ),
  'spawn: refs with options': row(
    (_, { echo: ref, group }) => [ref, group.at('k')].map(one => one.with({ caller: user('ann'), deadline: 500 })),
    refs => Promise.all(refs.flatMap(({ ask }) => [ask.caller(), codeOf(ask.never())])),
    ['ann', 'expired', 'ann', 'expired'],
  ),
  'after: a timer and a case': row(
    ctx => ({ timer: ctx.after(1e9, 'never'), late: after(1) }),
    ({ timer, late }, ctx) => (ctx.cancel(timer), select({ late })),
    { case: 'late' },
  ),
  'channel: its ends and cases': row(
    async ctx => {
      const channel = ctx.channel<string>({ capacity: 3 })
      await channel.send('first')
      return {
        ...{ to: channel.sender, from: channel.receiver },
        put: channel.sending('third'),
        get: channel.receiving(),
      }
    },
    async ({ to, from, put, get }) => {
      const sent = [to.trySend('second'), (await select({ put })).case]
      return [...sent, (await from.receive()).value, (await from.receive()).value, (await select({ get })).value]
    },
    [true, 'put', 'first', 'second', 'third'],
  ),
  'go: a task that has ended': row(
    ctx => ended(ctx.go(finish('well'))),
    ({ task }) => task.done,
    { how: 'well' },
  ),
  'go: a task that has failed': row(
    ctx => ended(ctx.go(finish('badly'))),
    ({ task }) => task.done.catch((error: unknown) => Declined.is(error)),
    true,
  ),
  'go: a task that runs': row(
    (ctx, { safe }) => ctx.go(relay(), { on: safe }),
    task => task.mailbox.send('hello').then(() => task.done),
    'hello',
  ),
  'go: a task that is stopped': row(
    (ctx, { safe }) => ctx.go(relay(), { on: safe }),
    task => task.stop().then(() => codeOf(task.done)),
    'stopped',
  ),
  'refusal: an error': row(
    () => ({ error: Declined() }),
    ({ error }) => Declined.is(error),
    true,
  ),
  thread: plain(() => actors.thread(1)),
  node: plain(() => actors.node('a', 1)),
  queueOf: row(
    (_, { jobs }) => queueOf(jobs),
    async queue => (await queue.status()).isPaused,
    false,
  ),

  'ring: with an order': row(
    jump,
    made => KEYS.map(key => made.owners(key, 2)),
    KEYS.map(key => jump().owners(key, 2)),
  ),
  'ring: with options': row(weighted, made => made.with('z').describe(), weighted().with('z').describe()),
  'ring: a plan': row(
    () => jump().plan(weighted()),
    plan => plan.of(KEYS),
    jump().plan(weighted()).of(KEYS),
  ),
  session: row(
    async (_, props) => {
      const own = session(props.available)
      await own.ask.add()
      return { own, seen: own.seen }
    },
    async ({ own, seen }) => [seen !== '' && own.seen === seen, await own.ask.read()],
    [true, 1],
  ),
  stated: row(
    (_, props) => stated(props.available),
    async methods => (await methods.read()).copies,
    0,
  ),
  ownersOf: row(
    (_, props) => ownersOf(props.available),
    async owners => (await owners.inspect()).length > 0,
    true,
  ),
  mergeable: row(
    () => mergeable({ title: register('first'), tags: set<string>() }),
    state => state.title.value,
    'first',
  ),

  stale: row(
    (_, props) => stale(props.replicated),
    async reads => (await reads.read()).value,
    'read',
  ),
  replicas: row(
    (_, props) => replicas(props.replicated),
    async group => 'leader' in (await group.inspect()),
    true,
  ),
  quorumsOf: plain(() => quorumsOf(['a', 'b', 'c'])),
  emptyStore: plain(() => emptyStore),
  stored: plain(() => stored(emptyStore, { do: 'snapshot', snapshot: { slot: 0 } as never, first: 1 })),
  salvaged: plain(() => salvaged(emptyStore as never)),

  'mutex: a handle': row(
    (_, { locks }) => mutex(locks, 'handle'),
    handle => handle.using(({ name }) => name),
    'handle',
  ),
  'mutex: a held lock': row(
    (_, { locks }) => mutex(locks, 'held').acquire({ lease: 3_000 }),
    async (lock, _, { locks }) => {
      if (lock.signal.aborted) return [true, await lock.release(), await mutex(locks, 'held').using(() => 'free')]
      const rival = await mutex(locks, 'held', { owner: 'rival' }).tryAcquire()
      const again = await codeOf(mutex(locks, 'held').acquire())
      return [rival, again, await lock.release(), await mutex(locks, 'held').using(() => 'free')]
    },
    [undefined, 'lock-reentered', true, 'free'],
  ),
  'mutex: a released lock': row(
    (_, { locks }) => mutex(locks, 'released').using(lock => ({ lock })),
    ({ lock }) => [lock.remaining(), lock.signal.aborted],
    [0, true],
  ),
  'fenced: a guarded ref': row(
    async (_, { locks, fenced: ref }) => (await mutex(locks, 'guarding').acquire()).guard(ref),
    ref => ref.ask.say('x'),
    'x',
  ),
  'semaphore: a handle and permits': row(
    async (_, { locks }) => {
      const handle = semaphore(locks, 'permits', 3, { owner: 'keeper' })
      return { handle, permits: await handle.acquire({ permits: 2 }) }
    },
    async ({ handle, permits }, _, { locks }) => [
      await semaphore(locks, 'permits', 3)
        .using(() => false, { permits: 2, wait: 0 })
        .catch(() => true),
      await permits.release(),
      await handle.using(() => 'all', { permits: 3 }),
    ],
    [true, true, 'all'],
  ),
  readWrite: row(
    (_, { locks }) => readWrite(locks, 'both'),
    ({ write }) => write.using(() => 'wrote'),
    'wrote',
  ),
  guard: row(
    () => {
      const made = guard()
      made.check(5n)
      return made
    },
    made => [made.newest, codeOfCall(() => made.check(4n))],
    [5n, 'stale-token'],
  ),
  LockTable: row(
    () => tableAt(7n),
    table => table.counter,
    7n,
  ),
  tableOf: row(
    () => tableOf(snapshotOf(tableAt(8n))),
    table => table.counter,
    8n,
  ),
  snapshotOf: plain(() => snapshotOf(tableAt(9n))),
} satisfies Record<string, Row>
export type RowName = keyof typeof ROWS

function codeOfCall(call: () => void): unknown {
  try {
    return call()
  } catch (error) {
    return (error as { code: string }).code
  }
}

export const keeper = behavior(import.meta, {
  name: `keeper ${copy}`,
  version: Number(query.get('version') ?? 1),
  ...(query.has('checkpoint') && { checkpoint: 'turn' as const }),
  state: () => ({ kept: undefined as unknown }),
  upgrade: (_from, old: { kept: unknown }) => old,
  handlers: {
    async make(ctx, name: RowName, props: Props) {
      ctx.state.kept = await ROWS[name].make(ctx as never, props)
    },
    use: (ctx, name: RowName, props: Props) => ROWS[name].use(ctx.state.kept as never, ctx as never, props),
    where: ctx => ctx.log.info('here'),
    version: () => Number(query.get('version') ?? 1),
    never() {},
    hang: ctx => ctx.channel().receive(),
  },
  options: { hang: { deadline: 100 } },
})
