// Connects the stages of a pipeline to the code that drains them (draining.ts). Channels know only the `pipelines` object.
//
// Invariant: a wait without a signal never gets here. So stages that close their output, and read until their input is
// closed, end by themselves, and Troupe infers nothing about them.
import type { Address } from '../actors/address.ts'
import { registerGoroutineSender, type SendableChannels, reportSenderStarted } from '../channels/failed-senders.ts'
import { followProducer } from '../channels/moves/kept-senders.ts'
import type { Cases, ChannelCase } from '../channels/select/cases.ts'
import { rejectAsAborted, selectOnce } from '../channels/select/select.ts'
import type { PipelineDrainHooks } from '../channels/thread.ts'
import { rejectWaitIfCancelled } from '../channels/waiter.ts'
import { Aborted, ActorStopped } from '../errors.ts'
import { describeArguments } from '../supervision/argument-text.ts'
import { markHandled } from '../turns/cancellation/paced-rejections.ts'
import type { Cell } from '../turns/cell.ts'
import {
  drain,
  isAbortedToEndGoroutine,
  isPossiblePipelineChannel,
  noteNewSender,
  onPrefetchedValuesPutBack,
  noteSignalledReceive,
  noteSignalledSelect,
} from './draining.ts'
import { followReader } from './producer.ts'
import type { GoroutineRunner } from './runner.ts'
import { DeferredStart, type Started } from './spare-thread.ts'
import type { GoroutineThread, StartedGoroutine } from './thread.ts'

export const pipelines: PipelineDrainHooks = {
  select(cases, signal) {
    const stage = noteSignalledSelect(cases, signal)
    return stage && markHandled(selectInPipeline(cases, stage, signal))
  },
  onForAwaitWithAbortSignal(chan, reader, signal) {
    noteSignalledReceive(chan, reader, signal)
    ;(reader?.extra?.run as GoroutineRunner | undefined)?.producer?.onForAwaitWithAbortSignal(chan)
  },
  isPossiblePipelineChannel,
  isAbortedToEndGoroutine,
  onPrefetchedValuesPutBack,
}

async function selectInPipeline(cases: Cases, stage: ChannelCase, signal: AbortSignal): Promise<object> {
  const { owner } = stage
  try {
    if (!isAbortedToEndGoroutine(signal, owner)) return await selectOnce(cases, stage, signal)
  } catch (error) {
    if (!(error instanceof Aborted && isAbortedToEndGoroutine(signal, owner))) throw error
  }
  const selectOpen = (open: Cases): Promise<object> =>
    rejectWaitIfCancelled(owner) ?? selectOnce(open, stage, undefined)
  return (await drain(cases, owner!, selectOpen)) ?? (await rejectAsAborted(signal, stage))
}

/** Records a new goroutine as a pipeline stage, by the channels in its arguments. `isMember`: `goAll` started it. */
export function trackPipelineStage(
  core: GoroutineThread,
  by: Cell | undefined,
  { started, streams, inputs, given }: StartedGoroutine,
  init: unknown[],
  isMember: boolean,
): void {
  const starter = by?.extra?.run as GoroutineRunner | undefined
  if (given.size > 0) trackGoroutineSender(core, started, given)
  if (inputs.length > 0) followReader(inputs, init, started.outcome, isMember)
  if (starter !== undefined && started.address.home !== core.platform.thread) {
    core.goroutines.remoteStages.add(started, by!)
    if (starter.producer !== undefined) starter.producer.hasRemoteChildren = true
  }
  for (const chan of streams) {
    const { address, outcome } = started
    const runner = core.directory.at(address)?.extra!.run as GoroutineRunner | undefined
    const stopped = outcome.then(
      () => runner?.stopped,
      (error: unknown) => (error instanceof ActorStopped ? error : undefined),
    )
    void followProducer(chan, address, stopped)
    noteNewSender(by, chan, address, { isMember, inputs: () => describeArguments(core, init.slice(0, -1)).inputs })
  }
}
/** Registers a new goroutine as a sender at its channels, even while it is still on its way to another thread. */
function trackGoroutineSender(core: GoroutineThread, started: Started, given: SendableChannels): void {
  // The address is read lazily, because reading it would place a deferred goroutine on a thread.
  const address = (): Address | undefined =>
    started instanceof DeferredStart && !started.isPlaced ? undefined : started.address
  const cell = address() && core.directory.at(started.address)
  reportSenderStarted(given)
  if (cell !== undefined) return (cell.extra!.run as GoroutineRunner).registerAsSender(given)
  const remove = registerGoroutineSender(given, started, 'elsewhere', () => address()?.id ?? '')
  started.outcome.then(remove, remove)
}
