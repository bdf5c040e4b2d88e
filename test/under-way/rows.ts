// The rows of the table: what an actor can have under way between two turns.
import {
  after,
  type AnyBehavior,
  type Channel,
  type Context,
  type Later,
  type Receiver,
  type Ref,
  select,
  type System,
  type Timer,
} from '@troupe/actors'
import { remind, transaction } from '@troupe/actors/persistent'
import { type LockServer, mutex } from '@troupe/lock'
import { compute, database, DUE_MS, io, news, note, type Noting, other, reader, sleeper, writer } from './others.ts'

export type Host = 'plain' | 'checkpoint' | 'pool' | 'singleton' | 'sharded' | 'persistent' | 'replicated' | 'available'
export interface State {
  seen: Set<string>
  /** By row. It is replaced as a whole, as the register of a mergeable state requires. */
  kept: { value: Record<string, unknown> | null }
}
export type Ctx = Context<State, 'note' | 'tick' | 'answer'>
export type Step = 'begin' | 'end' | 'cancel' | 'none'

/** What one row has to itself. `channel` and `ledger` exist only if the row `needs` them. */
export interface Props {
  readonly row: string
  readonly peer: Ref<typeof other>
  readonly locks: Ref<LockServer>
  readonly channel: Channel<string>
  readonly ledger: Ref<typeof other>
}
interface Outside extends Props {
  readonly system: System
  readonly hosted: AnyBehavior
  readonly ref: Noting
  /** The reply of the turn that has begun the work. */
  readonly reply: Promise<unknown>
  readonly loseThread: () => void
}
type Turn = (ctx: Ctx, props: Props) => unknown

interface Row {
  /** The actor's turns: at 0, at DUE_MS, and one that calls the work off. */
  readonly begin?: Turn
  readonly end?: Turn
  readonly cancel?: Turn
  /** What the program does from 0 on. Its result is a part of the outcome. */
  readonly outside?: (outside: Outside) => unknown
  readonly needs?: 'channel' | 'ledger'
  /** Set if `begin` lasts until DUE_MS. */
  readonly turn?: 'exclusive' | 'interleaved'
  /** By default, each host in which the row works undisturbed. */
  readonly hosts?: readonly Host[]
}

function keep<T>({ state }: Ctx, { row }: Props, value: T): T {
  state.kept.value = { ...state.kept.value, [row]: value }
  return value
}
const kept = ({ state }: Ctx, { row }: Props): unknown => state.kept.value?.[row]
const piped =
  (work: (ctx: Ctx, props: Props) => Promise<unknown>): Turn =>
  (ctx, props) =>
    ctx.pipe(work(ctx, props), 'note', props.row)
const deferred =
  (pass: (ctx: Ctx, props: Props, reply: Later<string>) => unknown): Turn =>
  (ctx, props) => {
    const reply = ctx.later<string>()
    pass(ctx, props, reply)
    return reply
  }
const atDue = (act: (outside: Outside) => unknown) => (outside: Outside) => io().then(() => act(outside))
const askSlowly = ({ peer }: Props): Promise<string> => peer.with({ deadline: 2 * DUE_MS }).ask.slow(DUE_MS)
const cancelTimer: Turn = (ctx, props) => ctx.cancel(kept(ctx, props) as Timer)
const emit: Turn = ctx => news.emit(ctx, 'done')
const longTurn: Turn = async (ctx, { row }) => note(ctx, row, await io())
const fed = { needs: 'channel', outside: atDue(({ channel }) => channel.send('done')) } as const

function abortable(signal: AbortSignal): Promise<string> {
  return new Promise((resolve, reject) => {
    signal.addEventListener('abort', () => reject(new Error('aborted, and the reason is not passed on')))
    void io().then(resolve)
  })
}
async function isFreeIn(ms: number, { locks }: Props): Promise<boolean> {
  await io(ms)
  const lock = await mutex(locks, 'm').tryAcquire()
  await lock?.release()
  return lock !== undefined
}
const contend = (props: Props): Promise<boolean[]> =>
  Promise.all([isFreeIn(DUE_MS - 2_000, props), isFreeIn(DUE_MS + 2_000, props)])

const rows = {
  nothing: {},
  after: { begin: (ctx, props) => keep(ctx, props, ctx.after(DUE_MS, 'note', props.row, 'done')), cancel: cancelTimer },
  every: { begin: (ctx, props) => keep(ctx, props, ctx.every(DUE_MS / 2, 'tick', props.row)), cancel: cancelTimer },
  elapsed: {
    begin: (ctx, props) => keep(ctx, props, ctx.elapsed()),
    end: (ctx, props) => note(ctx, props.row, ctx.elapsed() - (kept(ctx, props) as number) > DUE_MS - 400),
    hosts: ['plain', 'pool', 'singleton', 'replicated'], // by definition it starts again when a key wakes
  },
  'piped promise': { begin: piped(() => io()) },
  'piped ask': { begin: piped((_ctx, props) => askSlowly(props)) },
  'piped two asks': { begin: piped((_ctx, props) => askSlowly(props).then(() => props.peer.ask.slow(0))) },
  'piped run': { begin: piped(ctx => ctx.run(compute)) },
  'piped work with ctx.signal': { begin: piped(ctx => abortable(ctx.signal)) },
  'piped work that uses ctx': { begin: piped(ctx => io().then(() => ctx.now() > 0)) },
  'piped work that tells': { begin: piped((_ctx, { peer, row }) => io().then(() => peer.tell.note(row, 'done'))) },
  'piped work on a resource': { begin: piped(ctx => database.of(ctx).then(pool => io().then(() => pool.isOpen))) },
  'piped receive': { begin: piped((_ctx, { channel }) => channel.receive()), ...fed },
  'piped select': {
    begin: piped((_ctx, { channel }) => select({ got: channel.receiving(), late: after(9 * DUE_MS) })),
    ...fed,
  },
  'piped transaction': {
    needs: 'ledger',
    begin: piped((ctx, { ledger, row }) =>
      transaction(ctx, [ledger], async held => held.ask.note(row, await io(3_000))),
    ),
    outside: atDue(({ ledger }) => ledger.ask.seen()),
  },
  later: {
    begin: deferred(keep),
    end: (ctx, props) => (kept(ctx, props) as Later<string> | undefined)?.resolve('done'),
  },
  'later, by a timer': { begin: deferred((ctx, _props, reply) => ctx.after(DUE_MS, 'answer', reply)) },
  'later, handed on': { begin: deferred((_ctx, { peer }, reply) => peer.tell.slow(DUE_MS, reply)) },
  forward: { begin: (ctx, { peer }) => ctx.forward(peer, 'slow', DUE_MS) },
  'call back to ctx.self': { begin: (ctx, { peer, row }) => peer.tell.callBack(row, ctx.self) },
  'call back to ctx.sender': { begin: (_ctx, { peer, row }) => peer.tell.callBack(row) },
  'child with a timer': { begin: (ctx, { row }) => void ctx.spawn(other, { row, parent: ctx.self }) },
  'named child with state': {
    begin: (ctx, { row }) => ctx.spawn(other, undefined, { name: 'child' }).tell.note(row, 'done'),
    cancel: async ctx => (await ctx.lookup(other, 'child'))!.stop(),
    outside: atDue(async ({ system }) => (await system.lookup(other, 'child'))?.ask.seen()),
  },
  goroutine: { begin: (ctx, { row }) => void ctx.go(sleeper(row, ctx.self)) },
  'goroutine, result piped': { begin: piped((ctx, { row }) => ctx.go(sleeper(row)).done) },
  'goroutine that reads a channel': {
    begin: (ctx, { row, channel }) => void ctx.go(reader(row, channel, ctx.self)),
    ...fed,
  },
  'own channel with a value': {
    begin: (ctx, props) => keep(ctx, props, ctx.channel<string>({ capacity: 1 })).send('done'),
    end: async (ctx, props) => note(ctx, props.row, await (kept(ctx, props) as Channel<string> | undefined)?.receive()),
  },
  'streamed reply': {
    begin(ctx) {
      const words = ctx.channel<string>({ capacity: 4 })
      ctx.go(writer(words.sender))
      return words.receiver
    },
    outside: async ({ reply }) => Array.fromAsync(((await reply) as Receiver<string> | undefined) ?? []),
  },
  watch: {
    begin: (ctx, { locks, row }) => ctx.watch(locks, 'note', row),
    cancel: (ctx, { locks }) => ctx.unwatch(locks),
    outside: atDue(({ locks }) => locks.stop()),
  },
  'being watched': { outside: ({ peer, row, ref }) => peer.ask.watch(row, ref), hosts: ['plain', 'pool'] },
  subscription: {
    begin: (ctx, { peer, row }) => news.follow(ctx, peer, 'note', row),
    outside: atDue(({ peer }) => peer.ask.emit()),
  },
  'followed by an actor': { outside: ({ peer, row, ref }) => peer.ask.follow(row, ref), end: emit },
  'followed by the program': {
    outside: ({ system, ref, peer, row }) => void news.on(system, ref, text => peer.tell.note(row, text)),
    end: emit,
  },
  'held lock': { begin: piped((_ctx, { locks }) => mutex(locks, 'm').using(() => io())), outside: contend },
  'awaited lock': {
    begin: piped((_ctx, { locks }) => io(200).then(() => mutex(locks, 'm').using(() => 'done'))),
    outside: ({ locks }) => mutex(locks, 'm').using(() => io()),
  },
  name: {
    outside: atDue(async ({ system, hosted, ref }) => (await system.lookup(hosted, 'subject'))?.id === ref.id),
    hosts: ['plain', 'pool'],
  },
  checkpoint: { outside: atDue(({ loseThread }) => loseThread()), hosts: ['checkpoint'] },
  'long turn': { begin: longTurn, turn: 'exclusive' },
  'interleaved turn': { begin: longTurn, turn: 'interleaved', hosts: ['plain', 'pool', 'singleton'] },
  'stored tell': {
    needs: 'ledger',
    begin(_ctx, { ledger, row }) {
      ledger.tell.busy()
      ledger.tell.note(row, 'done')
    },
    outside: atDue(({ ledger }) => io(1_000).then(() => ledger.with({ deadline: DUE_MS }).ask.seen())),
    hosts: ['persistent'],
  },
  reminder: {
    begin: (ctx, { row }) => remind(ctx, 'note', { in: DUE_MS }, row, 'done'),
    cancel: ctx => remind(ctx, 'note', null),
    hosts: ['persistent'],
  },
} satisfies Record<string, Row>

export type RowName = keyof typeof rows
export const ROWS: Record<RowName, Row> = rows
export const ROW_NAMES = Object.keys(rows) as RowName[]
