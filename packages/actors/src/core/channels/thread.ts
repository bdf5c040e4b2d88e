// The interface that channels require of their thread.
import type { Cell } from '../turns/cell.ts'
import type { Channels } from './channels.ts'
import type { Cases } from './select/cases.ts'
import type { Claims } from './select/claims.ts'
import type { DeadLetters } from '../actors/dead-letters.ts'
import type { AdoptCall, ForwardingRecord } from './moves/relocation.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import type { MessagingThread } from '../messaging/thread.ts'
import type { ValueThread } from './value.ts'
import type { Chan } from './channel.ts'

type HandoverCall = 'takeChannel' | 'findChannel' | 'channelSides' | 'channelSenders' | 'openAsks'

/** The hooks by which a goroutine that was asked to end still receives the values of earlier pipeline stages. */
export interface PipelineDrainHooks {
  /** Runs a select that must first drain earlier pipeline stages. Undefined for any other; the caller runs that. */
  select(cases: Cases, signal: AbortSignal): Promise<object> | undefined
  /** Called when a `for await` loop over a channel starts with an AbortSignal. */
  onForAwaitWithAbortSignal(chan: Chan, reader: Cell | undefined, signal: AbortSignal): void
  isPossiblePipelineChannel(chan: Chan, reader: Cell | undefined): boolean
  isAbortedToEndGoroutine(signal: AbortSignal, reader: Cell | undefined): boolean
  /** Notes that an aborted loop has given prefetched values back to the channel. */
  onPrefetchedValuesPutBack(chan: Chan, count: number): void
}

export interface ChannelThread extends ValueThread {
  readonly core: ChannelThread
  readonly channels: Channels
  readonly claims: Claims
  readonly deadLetters: DeadLetters
  readonly stateChecks: MessagingThread['stateChecks'] & { warnOnce(cell: Cell, text: string): void }
  /** Calls `run` after `ms` milliseconds. Returns a function that cancels the call. */
  later(ms: number, run: () => void): () => void
  /** Returns a promise that user code will await. In a simulation, also records what that code waits for. */
  noted<T>(promise: Promise<T>, what: string): Promise<T>
  readonly nodes: MessagingThread['nodes'] & {
    /** All other threads, of this node and of others. */
    readonly everywhere: readonly number[]
    /** Describes the node of a thread; undefined for this node and for unknown nodes. */
    infoOf(thread: number): NodeInfo | undefined
    /** The protocol release of a thread's node, or 0 if it is not known. */
    releaseOf(thread: number): number
    isDown(thread: number): boolean
    hasLeft(thread: number): boolean
  }
  /** `has` is true while this thread disconnects from a thread of a leaving node. */
  readonly retirements: MessagingThread['retirements'] & { has(thread: number): boolean }
  readonly stalls: MessagingThread['stalls'] & { isBlocked(thread: number): boolean }
  readonly goroutines: {
    readonly pipelines: PipelineDrainHooks
    /** Called when a moving actor sends on or closes a channel, which may make its goroutines return unfinished. */
    markChannelReadersUnfinished(cell: Cell, chan: Chan): void
  }
  readonly calls: MessagingThread['calls'] & {
    ask(thread: number, operation: HandoverCall | 'usedChannels' | 'drainChannels', args: unknown): Promise<unknown>
    /** Sends a retiring thread's successor the current location of each channel that has moved away from here. */
    ask(thread: number, operation: 'formerly', all: readonly ForwardingRecord[]): Promise<unknown>
    /** Moves a channel to `thread` by sending it the channel's buffered values and waiters, or its ring. */
    send(thread: number, operation: 'adopt', call: AdoptCall): void
    ask(thread: number, operation: 'adopt', call: AdoptCall): Promise<unknown>
  }
}

/** The receiver of a value that contains channel ends: an actor, or only a thread for code outside actors. */
export interface ChannelReceiver {
  readonly core: ChannelThread
  readonly cell: Cell | undefined
}
