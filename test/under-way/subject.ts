// The actor under test, under each host. A process remembers all versions of a name, so the URL's query can give the
// behaviors other names (`copy`), and another `version`.
import { type AnyBehavior, behavior, type Later, pool } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { mergeable, register, set } from '@troupe/ring/mergeable'
import { note, notesOf } from './others.ts'
import { type Ctx, type Host, type Props, type RowName, ROWS, type State, type Step } from './rows.ts'

export interface Subject {
  run(step: Step, props: Props): unknown
  interleaved(step: Step, props: Props): unknown
  runAndFail(step: Step, props: Props): unknown
  note(row: string, what: unknown): void
  seen(): string[]
  where(): void
  holdFunction(): void
}

const query = new URL(import.meta.url).searchParams

const run = (ctx: Ctx, step: Step, props: Props): unknown =>
  step === 'none' ? undefined : ROWS[props.row as RowName][step]?.(ctx, props)
function fail(): never {
  throw new Error('on purpose')
}
function define(name: string, overrides: object = {}): AnyBehavior {
  return behavior(import.meta, {
    name: `subject-${name}${query.get('copy') ?? ''}`,
    version: Number(query.get('version') ?? 1),
    upgrade: (_from, old) => old as State,
    state: (): State => ({ seen: new Set(), kept: { value: null } }),
    handlers: {
      run,
      interleaved: run,
      runAndFail(ctx, step: Step, props: Props) {
        const result = run(ctx, step, props)
        return result instanceof Promise ? result.then(fail) : fail()
      },
      note: (ctx, row: string, what: unknown) => note(ctx, row, what),
      tick: (ctx, row: string) => void (notesOf(ctx.state.seen, row).length < 2 && note(ctx, row, 'tick')),
      answer: (_ctx, reply: Later<string>) => reply.resolve('done'),
      seen: ctx => [...ctx.state.seen],
      where: ctx => ctx.log.info('here'),
      holdFunction: ctx => void Object.assign(ctx.state, { fail }),
    },
    ...overrides,
  })
}

const free = define('free', { options: { interleaved: { interleave: true } } })
const saved = define('saved', { checkpoint: 'turn', stopping() {} })
const strict = define('strict')
const merged = define('merged', { state: () => mergeable({ seen: set<string>(), kept: register(null) }) })

export const HOSTS: Record<Host, (idle: number) => unknown> = {
  plain: () => free,
  checkpoint: () => saved,
  pool: () => pool(free, { size: 1 }),
  singleton: () => singleton(free),
  sharded: idle => sharded(saved, { shards: 1, idle }), // with a checkpoint, so that `idle` keeps the state
  persistent: idle => sharded(persistent(strict), { shards: 1, idle }),
  replicated: () => replicated(strict, { durable: false }),
  available: idle => sharded(available(merged, { durable: false, copies: 2 }), { shards: 1, idle }),
}
