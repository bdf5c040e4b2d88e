// The actors of `pnpm chaos paxos`: registers, which are replicated, and clients, which do one thing after the other to
// them and note what came of it.
//
// Invariants: each value is written once, so whoever reads it knows by whom. A client that does not know what came of
// an operation goes on as another one. Times are of this machine's monotonic clock, which all its processes share.
import { behavior, type Keyed, type Ref } from '@troupe/actors'
import type { Operation } from '@troupe/actors/testing'

export const registers = behavior(import.meta, {
  name: 'registers',
  state: () => ({ values: {} as Record<string, unknown> }),
  handlers: {
    read: (ctx, key: string): unknown => ctx.state.values[key] ?? null,
    write(ctx, key: string, value: unknown): void {
      ctx.state.values[key] = value
    },
    cas(ctx, key: string, { from, to }: { from: unknown; to: unknown }): boolean {
      const fits = (ctx.state.values[key] ?? null) === from
      if (fits) ctx.state.values[key] = to
      return fits
    },
    append(ctx, key: string, text: string): void {
      ctx.state.values[key] = `${(ctx.state.values[key] as string | undefined) ?? ''}${text}`
    },
    del(ctx, key: string): void {
      delete ctx.state.values[key]
    },
    /** How often it has been called for a key is the key's value. */
    count(ctx, key: string): void {
      ctx.state.values[key] = ((ctx.state.values[key] as number | undefined) ?? 0) + 1
    },
  },
  options: { read: { readonly: true } },
})
export type Registers = Ref<typeof registers>

/** Clients go on to other keys after so many operations: a history of few keys would be too long to judge. */
const ON_A_KEY = 60
const KEYS = 4
/** Of the keys to which all is only appended: what was acknowledged can be counted there. */
export const LOG = 'log'
const ways = ['read', 'read', 'read', 'write', 'write', 'cas', 'cas', 'append', 'del'] as const
/** Operations that a report holds at most. */
const AT_ONCE = 5_000

/** The keys of the sharded registers. A client of these pauses between operations, so that they sleep and wake. */
export const SHARDED_KEYS = 24
const SHARDED_PAUSE_MS = 500
/** Returns the sharded key that holds a register, or undefined for a register of the plain group. */
export const shardedKeyOf = (register: string): string | undefined => register.split('@')[1]

export const client = behavior(import.meta, {
  name: 'client',
  state: ({ number, to, keys }: { number: number; to: Registers; keys?: Keyed<typeof registers> }) => ({
    number,
    to,
    keys,
    /** Which client it is to the history. */
    as: number,
    done: 0,
    stopped: false,
    /** By key: what it has read there last. */
    seen: {} as Record<string, unknown>,
    history: [] as Operation[],
  }),
  started(ctx) {
    ctx.after(0, 'go')
  },
  handlers: {
    async go(ctx) {
      const { state } = ctx
      if (state.stopped) return
      const era = state.keys ? 0 : Math.floor(state.done / ON_A_KEY)
      const [op, name, input] = next({ ...state, era }, n => Math.floor(ctx.random() * n))
      const key = state.keys ? `${name}@${Math.floor(ctx.random() * SHARDED_KEYS)}` : name
      const to = state.keys?.at(shardedKeyOf(key)!) ?? state.to
      const call = nanoseconds()
      const about = { client: state.as, call, op, key, input }
      try {
        const ask = to.ask as unknown as Record<string, (...args: unknown[]) => Promise<unknown>>
        const output = (await ask[op]!(key, ...(input === undefined ? [] : [input]))) ?? null
        state.history.push({ ...about, return: nanoseconds(), output, status: 'ok' })
        if (op === 'read') state.seen[key] = output
      } catch (error) {
        const status = (error as { ran?: string }).ran === 'no' ? 'fail' : 'info'
        state.history.push({ ...about, return: nanoseconds(), status })
        if (status === 'info') state.as += 1_000
      }
      state.done++
      ctx.after(state.keys ? ctx.random() * SHARDED_PAUSE_MS : 0, 'go')
    },
    stop(ctx) {
      ctx.state.stopped = true
    },
    /** What it has noted, piece by piece. */
    take: ctx => ctx.state.history.splice(0, AT_ONCE),
  },
})

/**
 * What a client does next. `number`: no other one has it; `done`: how much it has done; `seen`: by key, what it has
 * read there last.
 */
export function next(
  { number, done, seen, era }: { number: number; done: number; seen: Readonly<Record<string, unknown>>; era: number },
  below: (n: number) => number,
): [op: 'read' | 'write' | 'cas' | 'append' | 'del', key: string, input: unknown] {
  const value = `${number}.${done};`
  if (below(4) === 0) return below(2) === 0 ? ['read', `${LOG}${era}`, undefined] : ['append', `${LOG}${era}`, value]
  const key = `${era}-${below(KEYS)}`
  const op = ways[below(ways.length)]!
  if (op === 'read' || op === 'del') return [op, key, undefined]
  return [op, key, op === 'cas' ? { from: seen[key] ?? null, to: value } : value]
}

/** They fit a number for a hundred days after the machine has started. */
export function nanoseconds(): number {
  return Number(process.hrtime.bigint())
}
