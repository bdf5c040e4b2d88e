// Runs the steps of a program, in the main program, a handler, a piped promise or a goroutine, and records their spans.
import {
  ActorStopped,
  after,
  type GoContext,
  node,
  type Place,
  type Receiver,
  type Ref,
  type Scope,
  select,
  type Sender,
  type Start,
  thread,
} from '@troupe/actors'
import { type HeldLock, type LockOptions, type LockServer, type Mutex, mutex, readWrite, semaphore } from '@troupe/lock'
import { causesOf, History, type Span } from './history.ts'
import {
  flatten,
  type Handler,
  type Location,
  type LockKind,
  SEMAPHORE_PERMITS,
  type Step,
  type StepOf,
} from './program.ts'

export const LEASE_MS = 3_000
export const ON_PURPOSE = 'thrown on purpose'

export type Performer = Record<Handler, (ask: number, handles: Handles) => void> & {
  rows(count: number, ms: number, isProduced: boolean): { rows: Receiver<number>; state: number; node: string }
  finished(goroutine: number): void
  begin(step: number): void
  crash(): void
  holdsLock(): boolean
}
/** Refs and channel ends travel in messages, so that each belongs to the actor or goroutine that uses it. */
export interface Handles {
  readonly actors: Readonly<Record<number, Ref<Performer>>>
  readonly locks: Ref<LockServer>
  readonly jobs?: Receiver<string> | undefined
  readonly results?: Sender<string> | undefined
}
export interface Environment {
  readonly ctx: Pick<Scope, 'go' | 'goAll' | 'produce'> & Partial<Pick<GoContext, 'signal' | 'sleep' | 'shield'>>
  readonly handles: Handles
  /** The goroutine that runs the body of a step, given by its index, for a parent span. */
  routine(parent: number, step: number, handles: Handles, rows?: Sender<number>): Start<void>
  /** True in a goroutine. The signal of a handler has other reasons, and to read it ties the turn to its thread. */
  readonly isGoroutine?: true
  pipe?(work: Promise<number>): void
}

export const ignore = (): void => {}
export const placeOf = ([name, number]: Location): Place => (name === '' ? thread(number) : node(name, number))

/** Leaves out the channels that a step does not use, since an unused end changes what the end of a node does. */
export function handlesFor(step: Step, { actors, locks, jobs, results }: Handles): Handles {
  const uses = (...words: unknown[]): boolean =>
    flatten([step]).some(one => Object.values(one).some(value => words.includes(value)))
  return { actors: { ...actors }, locks, ...(uses('receive', 'select') && { jobs }), ...(uses('send') && { results }) }
}

export function lockOf(locks: Ref<LockServer>, kind: LockKind, prefix = '', options: LockOptions = {}): Mutex {
  if (kind === 'mutex') return mutex(locks, prefix + kind, options)
  if (kind === 'semaphore') return semaphore(locks, prefix + kind, prefix ? 1 : SEMAPHORE_PERMITS, options)
  return readWrite(locks, `${prefix}read-write`, options)[kind]
}

/** A request to end aborts `ctx.signal` too, but refuses no wait. In a shield, neither it nor a stop aborts the signal. */
function stopOf({ ctx, isGoroutine }: Environment): Partial<Span> {
  const reason: unknown = isGoroutine && ctx.signal!.reason
  return { isAfterStop: reason instanceof ActorStopped && reason.message.includes('was stopped') }
}

export async function runBody(env: Environment, parent: Span): Promise<void> {
  for (const step of parent.step.body ?? []) await runStep(env, step, parent)
}
export async function runStep(env: Environment, step: Step, parent: Span): Promise<void> {
  const history = History.current
  const span = history.begin(step.do, step, parent, stopOf(env))
  try {
    await history.run(span, () => perform(env, step, span))
  } catch (error) {
    // Code that aborts its own call expects that error, and goes on.
    if (causesOf(error)[1]?.message !== abortMessage(span)) throw error
  }
}

async function perform(env: Environment, step: Step, span: Span): Promise<void> {
  const history = History.current
  const { ctx, handles } = env
  if (step.do === 'io') await history.clock.sleep(step.ms)
  else if (step.do === 'sleep') await ctx.sleep!(step.ms)
  else if (step.do === 'fetch') await fetchFor(step.ms, ctx.signal!)
  else if (step.do === 'receive') history.receive((await handles.jobs!.receive()).value!)
  else if (step.do === 'select') {
    const chosen = await select({ job: handles.jobs!.receiving(), timeout: after(700) })
    if (chosen.case === 'job') history.receive(chosen.value!)
  } else if (step.do === 'send') await send(handles, span)
  else if (step.do === 'pipe')
    env.pipe!(history.run(history.begin('piped', step, span), piped => runBody(env, piped).then(() => piped.id)))
  else if (step.do === 'lock') await lock(env, step, span)
  else if (step.do === 'finally') await runWithCleanup(env, step, span)
  else if (step.do === 'ask') await ask(env, step, span)
  else if (step.do === 'shield') await ctx.shield!(() => runBody(env, span))
  else if (step.do === 'job') startJob(env, step, span)
  else if (step.do === 'produce') await produce(env, step, span)
  else if (step.do === 'stream') await readStream(env, step, span)
  else if (step.do === 'go') await go(env, step, span)
  else if (step.do === 'goAll') {
    const members = step.body!.map(member => startOf(env, member, span))
    await ctx.goAll(members, { limit: step.limit, on: step.on && placeOf(step.on), ...abortOption(step, span) })
  } else throw new Error(ON_PURPOSE)
}

export function startOf(
  { routine, handles }: Environment,
  step: Step,
  parent: Span,
  rows?: Sender<number>,
): Start<void> {
  return routine(parent.id, History.current.steps.indexOf(step), handlesFor(step, handles), rows)
}

function fetchFor(ms: number, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted()
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const abort = (): void => reject(signal.reason)
  signal.addEventListener('abort', abort)
  void History.current.clock.sleep(ms).then(resolve)
  return promise.finally(() => signal.removeEventListener('abort', abort))
}

async function send({ results }: Handles, span: Span): Promise<void> {
  const value = `result ${span.id} of line ${History.current.steps.indexOf(span.step) + 1}`
  await results!.send(value)
  History.current.sent.add(value)
}

const abortMessage = ({ id }: Span): string => `span ${id} gives up`
function abortOption({ abortAfter }: StepOf<'ask' | 'goAll'>, span: Span): { signal?: AbortSignal } {
  if (abortAfter === undefined) return {}
  const history = History.current
  const controller = new AbortController()
  void history.clock.sleep(abortAfter).then(() => {
    if (!history.isRunning(span)) return
    history.cancel(span)
    controller.abort(new DOMException(abortMessage(span), 'AbortError'))
  })
  return { signal: controller.signal }
}

async function ask({ handles }: Environment, step: StepOf<'ask'>, span: Span): Promise<void> {
  const { sharedAsks } = History.current
  const call = (): Promise<void> =>
    handles.actors[step.actor]!.with(abortOption(step, span)).ask[step.handler](span.id, handlesFor(step, handles))
  if (!step.isShared) return await call()
  // A promise does not follow its actor to another node.
  const key = `${span.state!.id} ${span.node} ${step.actor}`
  const shared = sharedAsks.get(key) ?? { span, reply: call().finally(() => sharedAsks.delete(key)) }
  sharedAsks.set(key, shared)
  if (shared.span !== span) span.children.push(shared.span)
  await shared.reply
}

async function readStream({ handles }: Environment, step: StepOf<'stream'>, span: Span): Promise<void> {
  const history = History.current
  const { rows, state, node } = await handles.actors[step.actor]!.ask.rows(step.rows, step.ms, step.isProduced)
  span.producerNode = node
  if (step.isProduced) return await readProduced(rows, step.rows, span)
  // As in Go, a plain channel stays open if its sender is stopped. So the reader gives up when that actor ends.
  const { signal } = history.spans[state]!.lifetime!
  try {
    for (let row = 0; row <= step.rows; row++)
      if (((await rows.receive({ signal })).value ?? step.rows) !== row) history.violate('a stream loses a row', span)
  } catch (error) {
    if (!signal.aborted || !causesOf(error).includes(signal.reason)) throw error
  }
}

async function readProduced(rows: Receiver<number>, count: number, span: Span): Promise<void> {
  const history = History.current
  let next = 0
  for await (const row of rows) {
    if (row !== next++) history.violate('a stream loses a row', span)
    if (span.step.do === 'produce' && span.step.readerBreaks) return history.cancel(span)
  }
  if (next !== count) history.violate('half a stream looks complete', span)
}

async function produce(env: Environment, step: StepOf<'produce'>, span: Span): Promise<void> {
  const rows = env.ctx.produce<number>(out => startOf(env, step, span, out), { on: step.on && placeOf(step.on) })
  await readProduced(rows, 2, span)
}

/** A job belongs to its actor, and not to the code that starts it. So its runs go below a span of their own. */
function startJob(env: Environment, step: StepOf<'job'>, { id, state }: Span): void {
  const history = History.current
  const start = history.begin('start', step, state, { state, endedAt: history.clock.now() })
  try {
    env.ctx.go(startOf(env, step, start), {
      localName: step.isQueued ? 'queue' : `job ${id}`,
      kind: 'job',
      queue: step.isQueued,
    })
  } catch (error) {
    history.cancel(start)
    throw error
  }
}

async function go(env: Environment, step: StepOf<'go'>, span: Span): Promise<void> {
  const history = History.current
  const task = env.ctx.go(startOf(env, step, span), step.on && { on: placeOf(step.on) })
  if (step.isAwaited) await task.done
  if (step.stopAfter === undefined) return
  await history.clock.sleep(step.stopAfter)
  history.cancel(span)
  await task.stop()
}

async function lock(env: Environment, step: StepOf<'lock'>, span: Span): Promise<void> {
  const history = History.current
  const wait = history.begin('acquire', step, span)
  const work = (held: HeldLock): Promise<void> => {
    wait.endedAt = history.clock.now()
    const inside = history.begin('held', step, span)
    held.signal.addEventListener('abort', () => (inside.signalledAt = history.clock.now()))
    return history.run(inside, () => runBody(env, inside))
  }
  const target = lockOf(env.handles.locks, step.kind)
  try {
    if (step.form === 'using') return await target.using(work, { lease: LEASE_MS })
    const held = await target.acquire({ lease: LEASE_MS })
    await work(held).finally((): unknown => held.release())
  } finally {
    wait.endedAt ??= history.clock.now()
  }
}

async function runWithCleanup(env: Environment, step: StepOf<'finally'>, span: Span): Promise<void> {
  const history = History.current
  const cleanUp = (parent: Span): Promise<void> =>
    history.run(history.begin('cleanup', step, parent, stopOf(env)), async cleanup => {
      if (step.cleanup === 'send') await send(env.handles, cleanup)
      else if (step.cleanup === 'sleep') await env.ctx.sleep!(20)
      else await mutex(env.handles.locks, 'cleanup').using(ignore, { lease: LEASE_MS })
    })
  try {
    await runBody(env, span)
  } finally {
    if (!step.isShielded) await cleanUp(span)
    else await history.run(history.begin('shield', step, span), shield => env.ctx.shield!(() => cleanUp(shield)))
  }
}

/** The loop that the manual teaches: only the wait for the next job heeds the signal. */
export async function runWorker(env: Environment, { idle }: StepOf<'worker'>, span: Span): Promise<void> {
  const history = History.current
  const signal = env.ctx.signal!
  signal.addEventListener('abort', () => (span.signalledAt = history.clock.now()))
  while (!env.ctx.signal!.aborted) {
    await history.run(history.begin('idle', span.step, span), async () => {
      if (idle === 'receive') history.receive((await env.handles.jobs!.receive({ signal })).value!)
      else await env.ctx.sleep!(idle, { signal })
    })
    if (!history.areWorkersPaused) await runBody(env, span)
  }
}
