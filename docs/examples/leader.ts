// Leader election with fencing. Each node runs `campaign`, and the one that holds the lock is the leader. A leader that
// is paused or cut off may not know that it has a successor, so the journal checks the fencing token of each write.
import { after, behavior, type Ref, select, type System, SystemClosed } from '@troupe/actors'
import { fenced, type HeldLock, lockServer, type LockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'

/** A leader that has crashed or is cut off is replaced after this time. */
const LEASE_MS = 3_000
const RETRY_MS = 500

export const journal = behavior(import.meta, {
  name: 'journal',
  state: () => ({ lines: [] as string[] }),
  handlers: { append: (ctx, line: string) => ctx.state.lines.push(line), lines: ctx => ctx.state.lines },
  options: { lines: { readonly: true } },
})

/** Each node gets the same lock server and journal. Leave out `durable: false` if the nodes have a `dataDir`. */
export async function openElection(system: Pick<System, 'spawn'>) {
  const locks = await system.spawn(replicated(lockServer, { durable: false }))
  const book = await system.spawn(replicated(fenced(journal, { open: ['lines'] }), { durable: false }))
  return { locks, book }
}

/**
 * Calls `lead` for each term that this node wins. It should write at once, which fences off the former leader, and must
 * end when its `signal` aborts. Abort `resign` before the node leaves, so that the next leader need not await the lease.
 */
export async function campaign(
  locks: Ref<LockServer>,
  resign: AbortSignal,
  lead: (lock: HeldLock, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  while (!resign.aborted) {
    try {
      const term = (lock: HeldLock) => lead(lock, AbortSignal.any([lock.signal, resign]))
      await mutex(locks, 'leader').using(term, { lease: LEASE_MS, signal: resign })
    } catch (error) {
      if (resign.aborted || error instanceof SystemClosed) return
      console.warn(`not the leader for now: ${String(error)}`) // the lease or the majority is lost, or `lead` has failed
      await select({ paused: after(RETRY_MS) })
    }
  }
}

// ── The election ends here. Two candidates in one process stand in for two nodes. ──
import { once } from 'node:events'
import { createSystem } from '@troupe/actors'
import { StaleToken } from '@troupe/lock'

const system = await createSystem({ threads: 1 })
const { locks, book } = await openElection(system)

function candidate(name: string) {
  const [resign, elected] = [new AbortController(), Promise.withResolvers<HeldLock>()]
  const ended = campaign(locks, resign.signal, async (lock, signal) => {
    await lock.guard(book).ask.append(`${name} leads`)
    elected.resolve(lock)
    if (!signal.aborted) await once(signal, 'abort')
  })
  return { resign, elected: elected.promise, ended }
}

const ann = candidate('ann')
const { pass } = await ann.elected
const bob = candidate('bob')
ann.resign.abort()
await bob.elected

// A write that ann sent as the leader arrives only now.
await book.ask.append(pass, 'from ann').catch((error: unknown) => console.log('refused:', StaleToken.is(error)))
console.log(await book.ask.lines())

bob.resign.abort()
await Promise.all([ann.ended, bob.ended])
await system.close()

/* prints
refused: true
[ 'ann leads', 'bob leads' ]
*/
