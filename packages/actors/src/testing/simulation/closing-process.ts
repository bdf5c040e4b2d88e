// A simulated process, as the shutdown (system/closing/shutdown.ts) sees it.
import type { ClosingProcess, ClusterMember } from '../../system/closing/shutdown.ts'
import type { SimThread } from './thread.ts'
import type { World } from './world.ts'

/** A simulated node's membership. */
export interface SimMember extends ClusterMember {
  /** Ends the node, whose system has closed. */
  exit(): void
}

export function closingProcess(world: World, member: SimMember | undefined): ClosingProcess {
  const { core } = world.threads[0]!
  const living = (): SimThread[] => world.threads.slice(1).filter(({ gone }) => !gone)
  const usesStore = (): boolean => world.threads.some(thread => thread.core.storeClient !== undefined)
  const askToEnd = (other: SimThread): Promise<void> =>
    new Promise(done => {
      other.core.onEnd = () => {
        other.end('ended')
        done()
      }
      core.calls.send(other.thread, 'end', undefined)
    })
  return {
    threads: () => living().map(({ thread }) => thread),
    actorsOn: thread => world.threads[thread]!.core.directory.size,
    hooksOn: thread => world.threads[thread]!.core.closeStages.pendingHooks,
    stopReplacingThreads: () => world.logicalThreads.close(),
    usesStore,
    async endThreads(ms) {
      await Promise.race([Promise.all(living().map(askToEnd)), core.sleep(ms)])
      for (const other of living()) other.end('ended')
    },
    async disconnect() {
      await member?.announceLeft()
      if (world.store.health !== undefined) await world.store.close()
    },
    release: () => member?.exit(),
  }
}
