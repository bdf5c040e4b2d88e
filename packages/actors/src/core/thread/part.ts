// An optional part of the core, which only a system that uses it loads. `Core.install` adds it to a thread.
//
// Invariant: all threads of such a system install the part before they read a frame, which may be one of its calls.
import type { ControlCallThread, CoreCall } from './call-schemas.ts'

export interface Part<Thread = ControlCallThread> {
  /** The part's control calls, by name. Their numbers are in call-table.ts. */
  readonly calls: Readonly<Record<string, CoreCall<Thread>>>
  /** Creates the part's services, which replace the thread's stand-ins of the same names. */
  readonly services?: (core: Thread) => Partial<ControlCallThread>
}
