// The part of a thread's core that actor names depend on. core/thread/core.ts implements it.
import type { Address } from '../actors/address.ts'
import type { MessagingThread } from '../messaging/thread.ts'
import type { Names } from './names.ts'

export interface ThreadWithNameRegistry extends MessagingThread {
  readonly core: ThreadWithNameRegistry
  readonly names: Names
  readonly calls: MessagingThread['calls'] & {
    /** Probes a named actor. Its name is claimed again if it is alive, and released otherwise. */
    named(address: Address, name: string): void
    hasEnded(address: Address): Promise<boolean>
    ask(thread: number, operation: 'claim' | 'find' | 'release' | 'nameMoved', args: unknown): Promise<unknown>
  }
}
