// A persistent behavior whose handlers run the functions that a test supplies, and a simulation to run it in.
import { type AskOptions, type Behavior, behavior, type Context, type Keyed, type Ref } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { sharded, type ShardOptions } from '@troupe/ring'

export interface State {
  count: number
  log: unknown[]
  held?: unknown
}
export type Ctx = Context<State, string>
type Handlers = Record<string, (ctx: Ctx, ...args: any[]) => unknown>
export type Script = Behavior<[], State, Handlers>
/** A ref whose handlers the types do not know. */
export interface AnyKey extends Omit<Ref<object>, 'ask' | 'tell' | 'with'> {
  readonly ask: any
  readonly tell: any
  with(options: AskOptions): AnyKey
}
export interface Group {
  at(key: string): AnyKey
}

/** Returns a behavior named `name` with these handlers, and with `add`, `note` and the readonly `state`. */
export function script(handlers: Handlers = {}, rest: Record<string, unknown> = {}, name = 'script'): Script {
  return behavior(import.meta, {
    name,
    state: (): State => ({ count: 0, log: [] }),
    ...rest,
    handlers: {
      add: (ctx: Ctx, by: number) => (ctx.state.count += by),
      note: (ctx: Ctx, ...what: unknown[]) => void ctx.state.log.push(what.length === 1 ? what[0] : what),
      state: (ctx: Ctx) => ctx.state,
      ...handlers,
    },
    options: { state: { readonly: true }, ...(rest['options'] as object | undefined) },
  })
}

export async function open(sim: Simulation, b: Script, options: ShardOptions = {}): Promise<Group & Keyed<Script>> {
  return (await sim.spawn(
    sharded(persistent(b), { shards: 2, name: b.name.replace(/^\w+\((.*)\)$/, '$1'), ...options }),
  )) as never
}

export interface World {
  readonly sim: Simulation
  readonly group: Group & Keyed<Script>
  /** The actor of the key `a`. */
  readonly a: AnyKey
  /** The faults so far, as `method: message`. */
  readonly faults: string[]
  /** Crashes the process, and opens the group again in the next one. */
  restart(b?: Script): Promise<World>
}

async function worldOf(sim: Simulation, b: Script, options?: ShardOptions): Promise<World> {
  const faults: string[] = []
  sim.on('fault', ({ method, error }) => faults.push(`${method}: ${(error as Error).message}`))
  sim.on('log', () => {}).on('storeChanged', () => {})
  const group = await open(sim, b, options)
  return { sim, group, a: group.at('a'), faults, restart: (next = b) => worldOf(sim.restart(), next, options) }
}

export function run(
  b: Script,
  test: (world: World) => Promise<unknown>,
  options?: ShardOptions,
  threads = 2,
): Promise<void> {
  return simulate(1, async sim => void (await test(await worldOf(sim, b, options))), { threads })
}

/** Resolves with the reply, or with the code and `ran` of the error. */
export const outcome = (asked: Promise<unknown>): Promise<unknown> =>
  asked.catch(({ code, ran }: { code: string; ran: string }) => `${code}, ran: ${ran}`)

/** A plain actor that notes what it is told, in a list that survives the simulated process. */
export function witnessOf(heard: unknown[]): Behavior<[], undefined, { hear(ctx: Context, what: unknown): unknown }> {
  return behavior(import.meta, {
    name: 'witness',
    state: () => undefined,
    handlers: { hear: (_ctx, what: unknown) => (heard.push(what), what) },
  }) as never
}

export function forward(ctx: Ctx, to: AnyKey, method: string, ...args: unknown[]): void {
  const ref: Ref<Record<string, (...args: unknown[]) => unknown>> = to
  ctx.forward(ref, method, ...args)
}
