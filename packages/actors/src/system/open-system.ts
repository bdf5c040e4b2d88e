// The second step of `createSystem`, after launch.ts: sets up the main thread, opens the store and joins the cluster.
import { setImmediate } from 'node:timers' // Imported, so that a test's fake timers do not replace it.
import { InvalidCall } from '../core/errors.ts'
import { dataHosts } from '../hosting/nodes/data-hosts.ts'
import { startWithNode } from '../hosting/nodes/with-node.ts'
import type { SystemSettings, SystemOptions } from './options/options.ts'
import { coreMaker } from './tracing.ts'
import { loadNodeCode } from './cluster/load-node-code.ts'
import { awaited } from '../core/keep-alive.ts'
import { importLoadBalancingModule } from './load-balance-part.ts'
import { MainThread } from './main-thread.ts'
import { JOIN_TIMEOUT_MS, joinCluster } from './cluster/join.ts'
import type { Hosts } from './start-hosts.ts'
import type { System } from './system.ts'
/** launch.ts compares this class with its own, to detect a second instance of this package. */
export { InvalidCall }

/**
 * Creates a system, opens its store and joins its cluster. Resolves with undefined if the node was declared down before
 * it became a member. `joining` adds up the time that such attempts have taken.
 */
export async function openSystem(
  options: SystemOptions,
  settings: SystemSettings,
  hosts: Hosts | undefined,
  joining: { spentMs: number },
): Promise<System | undefined> {
  let startedAt = performance.now()
  const makeCore = await coreMaker(settings.tracing?.module)
  const nodeCode = settings.node && (await loadNodeCode(settings.node.paths))
  const prepared =
    options.node && (await (await import('./cluster/recovery.ts')).prepareNode(options.node, settings.dataDir))
  const stores = settings.store && (await import('./storage/node-store.ts'))
  if (hosts !== undefined && settings.balance !== undefined)
    hosts = { ...hosts, balance: await importLoadBalancingModule() }
  const main = new MainThread(settings, makeCore, hosts, nodeCode, stores?.NodeStore)
  const system = main.system as unknown as System
  if (settings.store?.isInDataDir === false) {
    await openStore(main)
    startedAt = performance.now()
  }
  if (settings.node === undefined) return system
  const { HubThread } = await import('../runtime/hub/thread.ts')
  const node = { ...settings.node, ...prepared?.settings }
  const within = options.node?.within ?? JOIN_TIMEOUT_MS
  const spentMs = (): number => joining.spentMs + performance.now() - startedAt
  if (!(await joinCluster(main, HubThread, node, within, within - spentMs()))) {
    joining.spentMs = spentMs()
    return undefined
  }
  const text = prepared?.warning
  if (text !== undefined) main.core.emit('log', { actor: 'recovery', level: 'warn', text, data: undefined })
  if (settings.dataDir !== undefined) await startDataHosts(main, system)
  return system
}

/** Starts the hosts that keep data in the node's `dataDir`. Events wait until the program can listen to them. */
async function startDataHosts({ announcements, shutdown }: MainThread, system: System): Promise<void> {
  startWithNode(system)
  announcements.hold()
  try {
    await shutdown.untilClose('createSystem', () =>
      Promise.all(dataHosts.values().map(async host => await host.joined?.(system))),
    )
  } finally {
    setImmediate(() => announcements.open())
  }
}

/** Opens the store that the program has named. Closes the system if that fails. */
async function openStore({ system, core, store }: MainThread): Promise<void> {
  // The program cannot listen yet, and learns of a failure from the error. A short outage stays in `lastError`.
  const ignore = (): void => {}
  system.on('storeChanged', ignore)
  try {
    await awaited(core, store!.open(core))
  } catch (error) {
    await system.close()
    throw error
  }
  system.off('storeChanged', ignore)
}
