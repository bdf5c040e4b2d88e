// The calls that let threads make progress while a main thread is blocked (core/cluster/stalls.ts).
//
// Invariant: these calls are sent only to nodes of release 9 or later.
import type { SourceIndex } from '../behaviors/by-name.ts'
import { numbersOf, type ThreadNumber } from '../values/local-numbers.ts'
import { byAll, byNode, list } from './call-schemas.ts'

export const stallCalls = {
  /**
   * Asks whether a main thread is stalled and need not be awaited. Its hub intercepts and answers; the thread ignores
   * the call.
   */
  vouch: byAll(['whole', list('text'), 'flag'], () => {}),
  vouched: byAll(['whole', list('thread')], (core, [ticket, threads]: [number, ThreadNumber[]], from) =>
    core.stalls.vouched(ticket, from, numbersOf(threads)),
  ),
  /**
   * Tells this process's hub about names and moved actors, so that it can answer for a stalled main thread. No thread
   * receives it.
   */
  hubNotice: byNode(() => {}),
  /**
   * From a moved actor's old thread to its new one, when a stalled main thread has not answered a flush: send that main
   * thread a barrier, so that it keeps the actor's messages in order.
   */
  sendBarrier: byAll(['thread', 'whole'], (core, [main, ticket]: [ThreadNumber, number], from) =>
    core.barriers.send(main.number, from, ticket),
  ),
  barrier: byAll(['thread', 'whole'], (core, [source, ticket]: [ThreadNumber, number], from) =>
    core.barriers.raise(from, source.number, ticket),
  ),
  /** Sent by the name registry while it still waits for this process to report its names. */
  reportNames: byAll([], (core, _, from) => core.names.reportAgain(from)),
  /** Sent by the main thread: the index of the modules that define the program's behaviors. */
  sourceIndex: byNode((core, [index]: [SourceIndex]) => core.sources.learn(index)),
}
