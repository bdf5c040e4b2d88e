// What behaviors need of their thread, and of the world around it.
//
// The thread itself (core/thread/core.ts) implements it: this room knows no more of it.
import type { BehaviorValue, NamedSource, Source } from './definition.ts'
import type { SourceIndex, Sources } from './by-name.ts'
import type { PeersThread } from '../peers/thread.ts'
import type { Method } from './protocol.ts'
import type { Limits, Platform } from '../platform.ts'
import type { Behaviors, Upgrades } from './registry.ts'
import type { Receiver } from '../values/thread.ts'

/** Where the code of behaviors comes from. */
export interface Loader {
  /** On thread 0: loads a module, and gives the behaviors that it makes. Rejects with BehaviorUnavailable. */
  module?(url: string): Promise<BehaviorValue[]>
  /** Finds the behavior on this thread, loading its module if need be; rejects with BehaviorUnavailable. */
  load(source: Source): Promise<BehaviorValue>
}

export interface BehaviorThread extends PeersThread, Receiver {
  readonly platform: Platform & Loader
  readonly limits: Limits
  readonly behaviors: Behaviors
  readonly upgrades: Upgrades
  readonly sources: Sources
  readonly stalls: {
    /** The answer of the main thread of this process, or what `instead` gives if that is stalled. */
    unlessMainStalls<T>(answer: Promise<T>, instead: () => T | Promise<T>): Promise<T>
  }
  /** All other threads of this node that have not ended. */
  others(): number[]
  sleep(ms: number): Promise<void>
  /** What every actor can be told beside its own handlers (core/feeds/feeds.ts). */
  readonly feeds: { readonly methods: readonly Method[]; methodNamed(name: string): number | undefined }
  readonly calls: {
    /** Asks the first thread where this process has the behavior that another node has named. */
    ask(thread: 0, operation: 'sourceOf', from: [NamedSource]): Promise<unknown>
    send(thread: number, operation: 'sourceIndex', index: [SourceIndex]): void
  }
  /**
   * The receiver's own copy of a value; this thread's, where there is none. `root` names the value where it cannot
   * travel.
   */
  copyFor(value: unknown, to: Receiver | undefined, root?: string): unknown
}
