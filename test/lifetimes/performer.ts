// The behaviors and goroutines that run random programs. With `?version=N` they have other names and that version,
// because simulated nodes share their definitions, and would all get the newest.
import { behavior, type Context, goroutine, type Ref, type Sender } from '@troupe/actors'
import { sites } from '@troupe/actors/hosting'
import type { HeldLock } from '@troupe/lock'
import { causesOf, History } from './history.ts'
import {
  type Environment,
  type Handles,
  LEASE_MS,
  lockOf,
  ON_PURPOSE,
  type Performer,
  runBody,
  runWorker,
  startOf,
} from './interpreter.ts'
import type { StepOf } from './program.ts'

const query = new URL(import.meta.url).searchParams
const version = Number(query.get('version') ?? 1)
const suffix = query.has('version') ? ' with versions' : ''

interface Init {
  /** The index of the actor's `spawn` step. */
  readonly step: number
  readonly handles: Handles
}
interface State extends Init {
  span: number
  lock?: HeldLock
}
type Ctx = Context<State, keyof Performer | 'delivered'>

const selfOf = (ctx: Ctx): Ref<Performer> => ctx.self
const nodeOf = (ctx: unknown): string => sites(ctx as Ctx)[0]!.name

export const routine: Environment['routine'] = goroutine(
  import.meta,
  `routine${suffix}`,
  async (ctx, parentId: number, index: number, handles: Handles, rows?: Sender<number>) => {
    const history = History.current
    const [parent, step] = [history.spans[parentId]!, history.steps[index]!]
    const state = parent.kind === 'state' ? parent : parent.state
    const env: Environment = { ctx, handles, routine, isGoroutine: true }
    try {
      await history.run(history.begin('goroutine', step, parent, { node: nodeOf(ctx), version, state }), async span => {
        if (rows) await rows.send(0)
        await (step.do === 'worker' ? runWorker(env, step, span) : runBody(env, span))
        if (rows) await rows.send(1)
        // A job that reads its aborted signal is complete all the same.
        if (step.do === 'job' && ctx.signal.aborted) span.signalledAt = history.clock.now()
        if (step.do === 'once') await handles.actors[(state!.step as StepOf<'spawn'>).actor]!.ask.finished(span.id)
      })
    } catch (error) {
      // A member that ends on request lets the others finish.
      const endsOnRequest = causesOf(error).join().includes('should end') && ctx.signal.aborted
      if (step.do === 'member' && !endsOnRequest) history.cancel(parent)
      if (!(step.do === 'produce' && step.hidesStop && ctx.signal.aborted)) throw error
    }
  },
)

const produce = goroutine(
  import.meta,
  `produce${suffix}`,
  async (ctx, rows: Sender<number>, count: number, ms: number) => {
    for (let row = 0; row < count; row++) {
      await ctx.sleep(ms)
      await rows.send(row)
    }
    rows.close()
  },
)

async function started(ctx: Ctx, why: string): Promise<void> {
  const history = History.current
  const { state } = ctx
  const spawn = history.steps[state.step] as StepOf<'spawn'>
  if (why !== 'moved') {
    for (const earlier of history.statesOf(spawn.actor)) history.endState(earlier)
    state.span = history.begin('state', spawn, undefined, { actorId: ctx.self.id, lifetime: new AbortController() }).id
  }
  const span = history.spans[state.span]!
  Object.assign(span, { node: nodeOf(ctx), version })
  for (const step of spawn.body!) {
    if (step.do === 'keep') {
      const name = `actor ${spawn.actor} `
      const lock = lockOf(state.handles.locks, step.kind, name, step.hasOwner && { owner: name })
      state.lock = await history.run(history.begin('keep', step, span, { state: span }), () =>
        lock.acquire({ lease: LEASE_MS }),
      )
    } else if ('isBegunByHandler' in step) selfOf(ctx).tell.begin(history.steps.indexOf(step))
    else begin(ctx, history.steps.indexOf(step))
  }
}

function begin(ctx: Ctx, index: number): void {
  const { steps, spans } = History.current
  const { state } = ctx
  const step = steps[index] as StepOf<'worker' | 'once'>
  const actors = { ...state.handles.actors, [(steps[state.step] as StepOf<'spawn'>).actor]: selfOf(ctx) }
  const start = startOf({ ctx, handles: { ...state.handles, actors }, routine }, step, spans[state.span]!)
  ctx.go(start, { localName: step.do, kind: step.do === 'once' ? 'job' : 'service' })
}

function handle(ctx: Ctx, ask: number, handles: Handles): Promise<void> {
  const history = History.current
  const parent = history.spans[ask]!
  const span = history.begin('turn', parent.step, parent, { node: nodeOf(ctx), state: history.spans[ctx.state.span] })
  const noteFault = (error: unknown): void => {
    if (String(error).includes(ON_PURPOSE)) history.cancel(span.state!)
  }
  const pipe = (work: Promise<number>): void => {
    work.catch(noteFault)
    ctx.pipe(work, 'delivered')
  }
  const turn = history.run(span, () => runBody({ ctx, handles, routine, pipe }, span))
  turn.catch(noteFault)
  return turn
}

const definition = {
  version,
  state: (init: Init): State => ({ ...init, span: -1 }),
  upgrade: (_from: number, old: State) => old,
  started,
  handlers: {
    begin,
    plain: handle,
    cancellable: handle,
    reading: handle,
    delivered: (_ctx: Ctx, piped: number) => void History.current.spans[piped]!.deliveries++,
    finished: (_ctx: Ctx, job: number) => void History.current.spans[job]!.deliveries++,
    rows(ctx: Ctx, count: number, ms: number, isProduced: boolean) {
      const origin = { state: ctx.state.span, node: nodeOf(ctx) }
      if (isProduced) return { rows: ctx.produce<number>(out => produce(out, count, ms)), ...origin }
      const rows = ctx.channel<number>({ capacity: count })
      ctx.go(produce(rows.sender, count, ms))
      return { rows: rows.receiver, ...origin }
    },
    crash() {
      throw new Error(ON_PURPOSE)
    },
    holdsLock: (ctx: Ctx) => ctx.state.lock?.remaining() !== 0,
  },
  options: { cancellable: { cancellable: true }, reading: { cancellable: true, readonly: true } },
  supervision: { max: 1_000 },
} as const

export const performer = behavior(import.meta, { ...definition, name: `performer${suffix}` })
export const tidyPerformer = behavior(import.meta, { ...definition, name: `tidy performer${suffix}`, stopping() {} })
