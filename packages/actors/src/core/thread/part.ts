// An optional part of the core, which only a system that uses it loads. `Core.install` adds it to a thread.
//
// Invariant: all threads of such a system install the part before they read a frame, which may be one of its calls.
import type { ControlCallThread, CoreCall } from './call-schemas.ts'

export interface Part<Thread = ControlCallThread> {
  /** The requests between threads that this optional module handles, by name. Their numbers are in call-table.ts. */
  readonly calls: Readonly<Record<string, CoreCall<Thread>>>
  /** Creates this optional module's services, which replace the thread's placeholders of the same names. */
  readonly services?: (core: Thread) => Partial<ControlCallThread>
}
