// The calls that let threads make progress while a main thread is blocked (core/cluster/stalls.ts).
//
// Invariant: these calls are sent only to nodes of release 9 or later.
import type { SourceIndex } from '../behaviors/by-name.ts'
import { numbersOf, type ThreadNumber } from '../values/local-numbers.ts'
import { byAll, byNode, list } from './call-schemas.ts'

export const stallCalls = {
  /** The hub intercepts this call to the main thread, and answers if that thread is stalled. The thread ignores it. */
  vouch: byAll(['whole', list('text'), 'flag'], () => {}),
  vouched: byAll(['whole', list('thread')], (core, [ticket, threads]: [number, ThreadNumber[]], from) =>
    core.stalls.vouched(ticket, from, numbersOf(threads)),
  ),
  /** A notice for this process's hub. No thread receives it. */
  hubNotice: byNode(() => {}),
  /** Sent by the source thread of moved actors when a stalled main thread has not answered its flush. */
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
