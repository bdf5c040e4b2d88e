// Lets one change of machines run at a time in a cluster. Two decommissions would each count on the other's node.
//
// Invariant: the lock is a named actor on the node that makes the change, so it is free again when that node ends.
import { behavior } from '../../api/behavior.ts'
import { thread } from '../../api/scope.ts'
import { InvalidCall, NameTaken } from '../../core/errors.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import { declareTraits } from '../../hosting/declare-traits.ts'
import { receiver } from '../../hosting/host.ts'
import { spawnRoot } from '../../hosting/recording/recorded.ts'
import { pinToNode } from '../../hosting/routing/routing.ts'
import type { System } from '../system.ts'

const NAME = 'cluster'
const RETRY_DELAY_MS = 250

const changeLock = behavior(import.meta, {
  name: 'change of machines',
  state: (change: string) => ({ change }),
  started: ctx => pinToNode(ctx),
  handlers: { describe: ctx => ctx.state.change },
})
declareTraits(changeLock, { internal: true, expendable: ['describe'] })

/** A change gives up waiting for the lock when `signal` aborts, or after `waitMs`. */
export interface WaitForLock {
  readonly signal?: AbortSignal | undefined
  readonly waitMs?: number
}

/** Runs `work` once no other change runs. */
export async function withChangeLock<T>(
  system: System,
  change: string,
  { signal, waitMs = Infinity }: WaitForLock,
  work: () => Promise<T>,
): Promise<T> {
  const { core } = receiver(system)
  const [until, described] = [core.platform.now() + waitMs, `${change}, on node ${nameOf(core.threadIds.self)}`]
  for (let logged: string | undefined; ; await core.sleep(RETRY_DELAY_MS)) {
    signal?.throwIfAborted()
    const lock = await spawnRoot(system, changeLock, described, { name: NAME, on: thread(0) }).catch(ignoreTaken)
    if (lock !== undefined)
      try {
        return await work()
      } finally {
        await lock.stop().catch(() => {}) // the system is closing
      }
    // The lookup may find nothing, as the lock's holder may just be ending.
    const other = await (await system.lookup(changeLock, NAME))?.ask.describe().catch(() => undefined)
    const text = `another change of machines is under way (${other ?? 'its node does not answer'})`
    if (core.platform.now() > until) throw new InvalidCall(`${change}: ${text}; try again when it has ended`)
    if (other === undefined || other === logged) continue
    core.emit('log', { actor: change, level: 'info', text: `it waits, as ${text}`, data: undefined })
    logged = other
  }
}

function ignoreTaken(error: unknown): undefined {
  if (!(error instanceof NameTaken)) throw error
}
