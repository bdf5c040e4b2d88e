// The behaviors of generated programs. None sets an option. Simulated threads share this module, so all write to one journal.
import { behavior, type Context, event, type Ref, refusal } from '@troupe/actors'
import { HANG_MS, TICK_MS, type Work } from './program.ts'

export interface Entry {
  readonly actor: string
  readonly kind: 'call' | 'timer' | 'pipe' | 'event' | 'tick'
  /** The number of the call or the event. For a tick, the time. */
  readonly id: number
  /** How many calls the actor's state had counted. */
  readonly count: number
}
export const journal: Entry[] = []
/** The simulation's time, which is the same for all nodes. */
export const clock = { now: (): number => 0, sleep: (_ms: number): Promise<void> => Promise.resolve() }

const Refused = refusal('refused')
const published = event<number>('published')

export const publisher = behavior(import.meta, {
  name: 'publisher',
  state: () => ({}),
  handlers: { publish: (ctx, id: number) => published.emit(ctx, id) },
})

const child = behavior(import.meta, {
  name: 'child',
  state: () => ({ count: 0 }),
  handlers: {
    async count(ctx, actor: string, id: number, ms: number) {
      if (ms > 0) await clock.sleep(ms)
      journal.push({ actor, kind: 'call', id, count: ++ctx.state.count })
    },
    fail() {
      throw new Error('the child fails')
    },
  },
})

/** A key has no `name`, and only a listener has a `source`. */
interface Init {
  readonly name?: string
  readonly source?: Ref<typeof publisher>
}
interface State extends Init {
  count: number
  child?: Ref<typeof child>
}
interface Peer {
  readonly ask: { answer(): Promise<number> }
}

const initial = (init: Init): State => ({ ...init, count: 0 })
const nameOf = (ctx: Context<State>): string => ctx.state.name ?? ctx.key!

function record(ctx: Context<State>, kind: Entry['kind'], id: number): void {
  journal.push({ actor: nameOf(ctx), kind, id, count: ctx.state.count })
}

async function perform(ctx: Context<State>, id: number, work: Work, source: Ref<typeof publisher>): Promise<number> {
  const { state } = ctx
  switch (work.do) {
    case 'count':
      break
    case 'throw':
      throw new Error('the handler fails at once')
    case 'reject':
      await clock.sleep(1)
      throw new Error('the handler fails')
    case 'refuse':
      throw Refused()
    case 'askFailingChild':
      await (state.child ??= ctx.spawn(child)).ask.fail()
      break
    case 'hang':
      await clock.sleep(HANG_MS)
      return 0
    case 'follow':
      published.follow(ctx, source, 'event')
      break
    case 'sleep':
      await clock.sleep(work.ms)
      break
    case 'after':
      ctx.after(work.ms, 'timer', id)
      break
    case 'pipe':
      ctx.pipe(clock.sleep(work.ms), 'pipe', id)
      break
    case 'tellChild':
      state.child ??= ctx.spawn(child)
      state.child.tell.count(`${nameOf(ctx)}/child`, id, work.ms)
  }
  state.count++
  record(ctx, 'call', id)
  return state.count
}

const handlers = {
  call: perform,
  async askPeer(ctx: Context<State>, peer: Peer): Promise<number> {
    await clock.sleep(100) // The peer's own `askPeer` has begun by then.
    return await peer.ask.answer()
  },
  answer: (ctx: Context<State>): number => ctx.state.count,
  timer: (ctx: Context<State>, id: number): void => record(ctx, 'timer', id),
  pipe: (ctx: Context<State>, id: number): void => record(ctx, 'pipe', id),
  event: (ctx: Context<State>, id: number): void => record(ctx, 'event', id),
  tick: (ctx: Context<State>): void => record(ctx, 'tick', clock.now()),
}

export const counter = behavior(import.meta, { name: 'counter', state: initial, handlers })
export const storedCounter = behavior(import.meta, { name: 'storedCounter', state: initial, handlers })
export const listener = behavior(import.meta, {
  name: 'listener',
  state: initial,
  started(ctx) {
    ctx.every(TICK_MS, 'tick')
    published.follow(ctx, ctx.state.source!, 'event')
  },
  handlers,
})
