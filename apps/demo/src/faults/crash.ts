// What ends a thread half-way through a replay, where that is wanted: all at once, as a crash would.
//
// Invariant: nothing is finished or put in order before it; whoever asks for it hears that the thread is lost.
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
 * Ends a thread; resolves when it is lost. The actor's own start is awaited first, so what the thread had said before
 * of others that have started there has come.
 */
export async function crashThread(system: System, at: number): Promise<void> {
  const actor = await system.spawn(crasher, undefined, { on: thread(at) })
  const ended: unknown = await actor.ask.strike().catch((error: unknown) => error)
  if (!(ended instanceof ThreadLost)) throw ended
}
