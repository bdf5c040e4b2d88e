// `produce`: ties a channel to the goroutine that fills it, its **producer**.
//
// Invariants:
// - The channel closes without an error only if the producer has returned or run dry, and was not stopped before.
//   Once it is asked to end, that holds only for a stage of a service. Any other's values would look complete.
// - A producer is stopped when the last goroutine with its receiver ends, unless other code has been given that.
// - A request to end reaches a producer that loops over its service's input. It reaches any other only from a reader
//   whose wait it has aborted, or from the next stage: a reader without a signal may need all values for the job in its
//   hands. Either way, the receiver must be private.
// - The producer's thread ends the channel, so the end follows the values. The starter's thread reports a producer that
//   never began, and the channel's home one that is lost (core/channels/stream.ts).
import { checkOptions } from '../../client/check-options.ts'
import { body } from '../behaviors/definition.ts'
import type { Chan, ChannelOptions } from '../channels/channel.ts'
import { End, Receiver, Sender } from '../channels/ends.ts'
import { isAbortedByRequest, runOf, PIPELINE_SOURCE_STOP_TIMEOUT_MS } from './draining.ts'
import { cancelProducer, producerEnded, type Stream } from '../channels/stream.ts'
import { Aborted, ActorStopped, hasCause, InvalidCall, isCausedBy, SystemClosed, WorkCut } from '../errors.ts'
import { describeArguments } from '../supervision/argument-text.ts'
import { askGoroutineToEnd, cutGoroutine, reportCut } from '../supervision/cuts.ts'
import { objectsIn } from '../values/objects-in.ts'
import { isAlive, requestStop } from '../supervision/stop.ts'
import { CancelScope } from '../turns/cancellation/cancel-scope.ts'
import { ownCodec } from '../values/sendable.ts'
import type { GoroutineRunner } from './runner.ts'
import { type GoOptions, GoroutineCall, goroutineOf } from './goroutine.ts'
import { reasonOf, Task } from './task.ts'
import type { ScopeOwner } from '../turns/scope-owner.ts'
import { threadOf } from './thread.ts'

type ProduceOptions = ChannelOptions & GoOptions
type StartGoroutine = (call: GoroutineCall, options: GoOptions) => Task

const USAGE =
  'produce: pass a goroutine whose last parameter is a Sender, as in produce(write, prompt), or a function that calls one, as in produce(out => write(prompt, out))'

const MISPLACED_OPTIONS =
  'produce: after a goroutine come only its arguments; to give options, write produce(out => write(out), options)'
const PRODUCER_STOP_TIMEOUT_MESSAGE =
  'was asked to end for a move, an upgrade or a shutdown, and was stopped after 20 s, while it may have held a value; pass its ctx.signal to the sleep or receive between two jobs, and put a longer job into ctx.shield'
const LEFT_STAGE =
  'was left by its reader during a move, an upgrade or a shutdown, so jobs that it had taken may be lost; let the reader go on until its wait with ctx.signal throws'
const OPTION_KEYS: readonly string[] = ['capacity', 'overflow', 'on'] satisfies (keyof ProduceOptions)[]
/** How long a producer whose channel has been failed may go on, so that it can end by itself. */
const FAILED_LIMIT_MS = 1_000
/** How often a producer that was asked to end is polled. After its last send, it also has this long to return. */
const SEND_POLL_MS = 20

/** A hidden last argument, which tells the goroutine's thread that it runs a producer. */
class Output {
  readonly sender: Sender
  constructor(sender: Sender) {
    this.sender = sender
  }
}
ownCodec('troupe output', (sender: Sender) => new Output(sender))(Output, ({ sender }) => [sender])

/** Starts a producer with `go`, and returns the receiver of its channel. Throws as `channel` and `go` do. */
export function produce(by: ScopeOwner, what: unknown, rest: readonly unknown[], go: StartGoroutine): Receiver {
  if (typeof what !== 'function') throw new InvalidCall(USAGE)
  const core = threadOf(by)
  const [args, options] = goroutineOf(what) === undefined ? [[], rest[0] ?? {}] : [rest, {}]
  checkOptions('produce', options, OPTION_KEYS)
  if (endsWithOptions(what, args)) throw new InvalidCall(MISPLACED_OPTIONS)
  const { on, ...channelOptions } = options as ProduceOptions

  const chan = core.channels.make(channelOptions)
  const [stream, sender] = [chan.ensureStream(), new Sender(chan, by.cell)]
  const starter = by.cell?.extra?.run as GoroutineRunner | undefined
  stream.tieToThisThread(true)
  if (starter && (starter.output?.status.isOfJob || runOf(starter.cell).extra!.run!.supervised?.kind === 'job'))
    stream.report({ isOfJob: true })
  stream.holders = { count: starter ? 1 : 0, isTied: starter !== undefined }
  const call = (what as (...args: unknown[]) => unknown)(...args, sender)
  if (!(call instanceof GoroutineCall)) throw new InvalidCall(USAGE)
  const task = go(new GoroutineCall(call.goroutine, [...call.args, new Output(sender)]), { on })
  // A producer on another node may outlive this system. But if that node is the one that closes, it may never begin.
  Task.observe(task).catch(
    (error: unknown) => (error instanceof SystemClosed && core.phase.isStopping) || stream.fail(error),
  )
  if (starter !== undefined) {
    const produced = (starter.produced ??= new Set()).add(chan)
    // A producer that ends on request may leave values in its channel, which its starter needs time to pass on.
    void Promise.allSettled([Task.observe(task)]).then(() => starter.isAskedToEnd || produced.delete(chan))
  }
  return new Receiver(chan, by.cell)
}
/** True if the last argument has only keys of options, and would take the place of the goroutine's sender. */
function endsWithOptions(what: unknown, args: readonly unknown[]): boolean {
  const last = args.at(-1)
  const keys = last?.constructor === Object ? Object.keys(last) : []
  return (
    keys.length > 0 &&
    keys.every(key => OPTION_KEYS.includes(key)) &&
    goroutineOf(what)![body].length === args.length + 1
  )
}

// ── a producer's readers ───────────────────────────────────────────────────────────────────────────────────────

/** Counts a goroutine with these arguments as a holder of the receivers `inputs`, until it has `ended`. */
export function followReader(inputs: Chan[], init: unknown[], ended: Promise<unknown>, isMember: boolean): void {
  const output = init.at(-2)
  const isStage = output instanceof Output
  const followed = inputs.filter(({ stream }) => {
    const { holders } = stream!
    // Only the thread that called `produce` counts holders. A stage or member elsewhere ends with a holder that is counted.
    if (holders === undefined && !isStage && !isMember) stream!.handOn()
    return holders && Object.assign(holders, { count: holders.count + 1, isTied: holders.isTied || isStage })
  })
  const released = Promise.allSettled([ended]).then(() => followed.filter(release))
  if (isStage) End.chanOf(output.sender).stream!.inputsEnded = released.then(all => Promise.all(all.map(producerEnded)))
}
/** Releases the producers that a goroutine has started, when its function has ended with `result`. */
export function leaveProducers({ produced }: GoroutineRunner, result?: unknown): void {
  if (!produced?.size) return
  for (const object of objectsIn(result)) if (object instanceof Receiver) End.chanOf(object).stream?.handOn()
  for (const chan of produced) if (produced.delete(chan)) release(chan)
}
function release(chan: Chan): boolean {
  const { holders, isPrivate } = chan.stream!
  const isUnread = --holders!.count === 0 && holders!.isTied && isPrivate
  if (isUnread && chan.core.channels.closed === undefined) cancelProducer(chan)
  return isUnread
}

export const isOfCancelledProducer = (error: unknown): boolean =>
  hasCause(error, cause => cause instanceof ActorStopped && cause.method === 'produce')

// ── on the producer's thread ───────────────────────────────────────────────────────────────────────────────────

/** If a goroutine's arguments end with an Output, removes it, ties its channel to the goroutine, and returns true. */
export function takeOutput(runner: GoroutineRunner, args: unknown[]): boolean {
  if (!(args.at(-1) instanceof Output)) return false
  const { cell } = runner
  const chan = End.chanOf((args.pop() as Output).sender)
  const stream = (runner.output = chan.ensureStream())
  stream.tieToThisThread()
  const stop = (): void => requestStop(cell, false)
  // Only a body that has begun can be interrupted.
  void Promise.resolve().then(() => {
    // An upgrade aborts a goroutine's signal long before it stops it, and a return in between would look complete.
    for (const signal of [stream.signal, cell.context?.lifeSignal]) {
      if (signal?.aborted === true) stop()
      else signal?.addEventListener('abort', stop)
    }
    stream.signal.addEventListener('abort', () => warnIfLeftUndrained(runner))
    let [isAsked, hasFailed] = [false, false]
    stream.onUpdate = () => {
      const { status } = stream
      if (!isAlive(cell)) return
      if (status.isAskedToEnd) askGoroutineToEnd(cell, 'the work that it is part of must end', true)
      if (!isAsked && (isAsked = status.isAskedToEnd === true)) void limitProducer(runner, chan)
      if (!hasFailed && (hasFailed = status.failure !== undefined)) cell.core.later(FAILED_LIMIT_MS, stop)
    }
    stream.onUpdate()
  })
  const end = (error: unknown): void => {
    stream.onUpdate = undefined
    if (chan.closed && chan.core.channels.closed === undefined) stream.report({ isRunning: false })
    else if (error === undefined) stream.close()
    else stream.fail(error)
  }
  const endedEarly = (): WorkCut | undefined =>
    runner.isAskedToEnd && (stream.status.isOfJob || !isStage(runner))
      ? new WorkCut(`${cell.address.id} was asked to end, so its values may be incomplete`, { ran: 'unknown' })
      : undefined
  void runner.ended.then(
    () => end(runner.stopped ?? endedEarly()),
    (error: unknown) => end(reasonOf(threadOf(cell), cell.address, error)),
  )
  return true
}

/** True if a request to end has interrupted a producer's wait for input. The rest stays there, so nothing is missing. */
export function hasRunDry({ output, stopped, isAskedToEnd }: GoroutineRunner, error: unknown): boolean {
  if (output === undefined || stopped !== undefined || !isAskedToEnd || !(error instanceof Aborted)) return false
  return (error.method === 'receive' || error.method === 'select') && isCausedBy(error, WorkCut)
}

const inputsOf = ({ cell, args }: GoroutineRunner): Chan[] => describeArguments(cell.core, args).inputs
const earlierStagesOf = (runner: GoroutineRunner): Stream[] =>
  inputsOf(runner).flatMap(({ stream }) => (stream?.isProduced === true ? [stream] : []))
/** True if it, or a goroutine that it has started, receives with a signal that the request aborts. */
const receivesWithSignal = ({ signalledReceive, hasRemoteChildren }: GoroutineRunner): boolean =>
  hasRemoteChildren || (signalledReceive !== undefined && isAbortedByRequest(signalledReceive.signal))
/** True if the producer passes on separate jobs, so that an early end of its channel leaves none of them incomplete. */
const isStage = (runner: GoroutineRunner): boolean =>
  receivesWithSignal(runner) || runner.shields !== undefined || earlierStagesOf(runner).length > 0

/** True if the goroutine is part of a service on its thread, which has the channel among its arguments. */
export function isInputOfService({ cell }: GoroutineRunner, chan: Chan | undefined): boolean {
  const service = runOf(cell).extra!.run as GoroutineRunner
  return service.supervised?.kind === 'service' && inputsOf(service).includes(chan!)
}
/** Warns if a service ends on request, and has not drained a producer that takes jobs from the service's own input. */
function warnIfLeftUndrained(runner: GoroutineRunner): void {
  const { cell, output, signalledReceive } = runner
  const { isAskedToEnd, stopped } = runOf(cell).extra!.run as GoroutineRunner
  if (!isAskedToEnd || stopped !== undefined || !output!.status.isCancelled || !isAlive(cell)) return
  if (isInputOfService(runner, signalledReceive?.chan)) reportCut(cell, 'goroutine', false, LEFT_STAGE)
}

/** Passes a request to end on to a pipeline's earlier stages. The first stage gets time to finish its current job. */
async function limitProducer(runner: GoroutineRunner, output: Chan): Promise<void> {
  const { cell } = runner
  const core = threadOf(cell)
  const earlierStages = earlierStagesOf(runner)
  // A stage that has just begun may not know the status of its input yet.
  while (isAlive(cell) && earlierStages.some(({ status }) => status.version === 0)) await core.sleep(SEND_POLL_MS)
  for (const stream of earlierStages) stream.askToEnd()
  if (earlierStages.some(({ isPrivate }) => isPrivate)) return
  const stream = output.stream!
  const isRunning = (): boolean => isAlive(cell) && runner.stopped === undefined
  const stop = (warning?: string): void => {
    stream.stopProducerAfterSend = undefined
    if (!isRunning()) return
    if (warning !== undefined) cutGoroutine(cell, 'it has not ended on request', warning)
    else runner.cut(new WorkCut(`${cell.address.id} was asked to end`, { actor: cell.address.id, ran: 'unknown' }))
    requestStop(cell, false)
    stream.interruptProducer(runner.stopped)
  }
  // A first stage that never reads its signal must be stopped between two jobs: after a send, or while it awaits input.
  const ignoresRequest = (): boolean => !runner.hasSignal && !runner.awaitsGoroutines
  stream.stopProducerAfterSend = sender => {
    if (sender !== cell || !isRunning() || !ignoresRequest()) return
    runner.afterShields(stop)
    if (runner.stopped !== undefined) throw runner.stopped // its code must not go on to the next job
  }
  const inputs = inputsOf(runner)
  const awaitsInput = (): boolean =>
    CancelScope.of(cell).has(({ chan, sends }) => sends === false && inputs.includes(chan as Chan))
  const until = core.platform.now() + PIPELINE_SOURCE_STOP_TIMEOUT_MS
  while (isRunning() && core.platform.now() < until) {
    // A channel with `overflow` may drop values anyway, so its producer can be stopped without losing a job.
    if (ignoresRequest() && !runner.shields?.isOpen && (output.overflow !== 'wait' || awaitsInput())) return stop()
    await core.sleep(SEND_POLL_MS)
  }
  if (!isRunning()) return
  await afterCurrentSend(runner)
  // A stage that drains a producer of its own is not the first.
  const isDraining = runner.produced?.values().some(({ stream }) => stream!.status.isAskedToEnd)
  if (!isDraining && !(receivesWithSignal(runner) && runner.signalledReceive?.chan.stream?.isPrivate))
    runner.afterShields(() => stop(PRODUCER_STOP_TIMEOUT_MESSAGE))
}
/** Resolves when the producer's open shields and pending sends have ended, and it has had a moment to return. */
async function afterCurrentSend(runner: GoroutineRunner): Promise<void> {
  const core = threadOf(runner.cell)
  await new Promise<void>(resolve => runner.afterShields(resolve))
  await core.sleep(SEND_POLL_MS)
  const sends = [...(runner.cell.extra!.waits ?? [])].filter(wait => wait.sends === true)
  while (sends.some(({ listed }) => listed !== undefined)) await core.sleep(SEND_POLL_MS)
  if (sends.length > 0) await core.sleep(SEND_POLL_MS)
}
