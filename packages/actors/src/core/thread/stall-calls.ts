// The calls that let threads go on while a main thread is blocked (core/cluster/stalls.ts).
//
// Invariant: they are sent only to nodes of release 9 or later.
import type { SourceIndex } from '../behaviors/by-name.ts'
import { numbersOf, type ThreadNumber } from '../values/local-numbers.ts'
import { byAll, byNode, list } from './call-forms.ts'

export const stallCalls = {
  /** The hub reads this on its way to the main thread, and answers if that is stalled. The thread itself does nothing. */
  vouch: byAll(['whole', list('text'), 'flag'], () => {}),
  vouched: byAll(['whole', list('thread')], (core, [ticket, threads]: [number, ThreadNumber[]], from) =>
    core.stalls.vouched(ticket, from, numbersOf(threads)),
  ),
  /** Goes to the hub of this process, and to no thread. */
  hubNotice: byNode(() => {}),
  /** From the thread that actors have come from: a stalled main thread has not answered its flush. */
  sendBarrier: byAll(['thread', 'whole'], (core, [main, ticket]: [ThreadNumber, number], from) =>
    core.barriers.send(main.number, from, ticket),
  ),
  barrier: byAll(['thread', 'whole'], (core, [source, ticket]: [ThreadNumber, number], from) =>
    core.barriers.raise(from, source.number, ticket),
  ),
  /** From the name registry: it still waits for the names of this process. */
  reportNames: byAll([], (core, _, from) => core.names.reportAgain(from)),
  /** From the main thread: where the program's behaviors are defined. */
  sourceIndex: byNode((core, [index]: [SourceIndex]) => core.sources.learn(index)),
}
