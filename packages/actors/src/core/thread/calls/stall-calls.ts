// The control calls that let threads make progress while a main thread is blocked (core/cluster/stalls.ts).
import type { ClusterThread } from '../../cluster/thread.ts'
import { numbersOf, type ThreadNumber } from '../../values/local-numbers.ts'
import { byAll, byNode, list } from '../call-schemas.ts'
import type { Part } from '../part.ts'

export const stallCalls = {
  /**
   * Asks whether a node's main thread is blocked, so that the caller need not wait for it. That node's hub (its
   * networking thread) intercepts the call and answers; the main thread ignores it.
   */
  vouch: byAll(['whole', list('text'), 'flag'], () => {}),
  vouched: byAll(['whole', list('thread')], (core, [ticket, threads]: [number, ThreadNumber[]], from) =>
    core.stalls.vouched(ticket, from, numbersOf(threads)),
  ),
  /**
   * Tells this process's hub (its networking thread) about actor names and moved actors, so that it can answer for a
   * blocked main thread. No other thread receives it.
   */
  hubNotice: byNode(() => {}),
  /**
   * Sent by a moved actor's old thread to its new one, when a blocked main thread has not confirmed the actor's earlier
   * messages: send that main thread a barrier, so that it handles the later ones after them.
   */
  sendBarrier: byAll(['thread', 'whole'], (core, [main, ticket]: [ThreadNumber, number], from) =>
    core.barriers.send(main.number, from, ticket),
  ),
  barrier: byAll(['thread', 'whole'], (core, [source, ticket]: [ThreadNumber, number], from) =>
    core.barriers.raise(from, source.number, ticket),
  ),
} satisfies Part<ClusterThread>['calls']
