// Crashes a thread half-way through a replay, for `--kill-thread`.
//
// Invariant: the thread exits abruptly, without finishing or cleaning up anything.
import { behavior, type System, thread, ThreadLost } from '@troupe/actors'

const crasher = behavior(import.meta, {
  name: 'lightning',
  state: () => ({}),
  handlers: {
    strike() {
      process.exit(1)
    },
  },
})

/**
 * Crashes a thread, and resolves when it is lost. The spawn is awaited first, so the thread's earlier notices of actors
 * that started there have arrived.
 */
export async function crashThread(system: System, at: number): Promise<void> {
  const actor = await system.spawn(crasher, undefined, { on: thread(at) })
  const ended: unknown = await actor.ask.strike().catch((error: unknown) => error)
  if (!(ended instanceof ThreadLost)) throw ended
}
