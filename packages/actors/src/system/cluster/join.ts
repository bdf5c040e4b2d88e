// Joins a system to its cluster: at its start, and once more for a last handoff if it is expelled.
import { setImmediate } from 'node:timers' // Imported, so that a test's fake timers do not replace it.
import type { RejoinedNode } from '../../core/cluster/last-handoff.ts'
import type { ClusterThread } from '../../core/cluster/thread.ts'
import { NodeRefused } from '../../core/errors.ts'
import type { UnresolvedNodeSettings } from '../options/node-options.ts'
import type { HubThread } from '../../runtime/hub/thread.ts'
import type { NodeStore } from '../storage/node-store.ts'
import { awaited } from '../../core/keep-alive.ts'
import { MainThread } from '../main-thread.ts'

/** The default time limit for joining a cluster. */
export const JOIN_TIMEOUT_MS = 10_000
/**
 * A process that was declared down rejoins the cluster as a temporary node, to hand off data that only it has. This is
 * that node's time limit for moving its actors away when it leaves again.
 */
const HANDOFF_DRAIN_TIMEOUT_MS = 1_000
/**
 * The events that are not printed for the temporary node as which an expelled process rejoins the cluster to hand off
 * its data.
 */
const SUPPRESSED_EVENTS = ['nodeChanged', 'minority', 'expelled', 'linkFailed', 'deadLetter', 'log', 'fault'] as const

/**
 * Joins the cluster, and resolves with true if this node became a member. Otherwise, and on errors, it closes the
 * system.
 */
export async function joinCluster(
  main: MainThread,
  Hub: typeof HubThread,
  settings: UnresolvedNodeSettings,
  within: number,
  remainingMs: number,
  store: NodeStore | undefined = main.store,
): Promise<boolean> {
  const expelled = (): void => (main.signals ? main.signals.onExpelled() : void main.shutdown.closeExpelled())
  const { Cluster, runLastHandoffs } = main.nodeCode!
  const core = main.core as unknown as ClusterThread
  main.cluster = new Cluster(core, main.emit, expelled, others => {
    if (core.lastHandoffs.size === 0 || main.shutdown.isClosing) return undefined
    return runLastHandoffs(core, () => rejoin(main, Hub, [...settings.join, ...others]))
  })
  main.shutdown.cluster = main.cluster
  // Among nodes that all have `auto`, the referee fences a node by deleting its row.
  if (settings.auto?.usesJoin !== false) main.cluster.onDown = node => void main.store?.expel(main.core, node)
  main.announcements.hold()
  try {
    const { tls: source } = settings
    const tls = source && (await (await import('../../runtime/hub/certificates.ts')).certificatesOf(source))
    const task = { parts: main.shared, settings: { ...settings, tls }, store: settings.auto && store!.access() }
    const joined = main.cluster.join(events => new Hub(task, events, source), within, remainingMs)
    const isMember = await awaited(main.core, joined)
    main.clockWatch!.check()
    await (isMember ? awaited(main.core, compareStores(main)) : main.system.close())
    return isMember
  } catch (error) {
    await main.system.close()
    throw error
  } finally {
    // Deliver the buffered events only after the program has had the chance to add listeners.
    setImmediate(() => main.announcements.open())
  }
}
/** Leaves the cluster, and rejects, if it uses another store than this node has opened. */
async function compareStores(main: MainThread): Promise<void> {
  try {
    await main.store?.compare(main.core)
  } catch (error) {
    await main.system.leave({ deadline: HANDOFF_DRAIN_TIMEOUT_MS }).catch(() => {})
    throw error
  }
}
/**
 * After an expulsion, rejoins the cluster as a temporary node, so that packages can hand off data that only this node
 * has. That node listens on no address, and prints no events.
 */
async function rejoin(main: MainThread, Hub: typeof HubThread, join: readonly string[]): Promise<RejoinedNode> {
  const { over, auto } = main.settings.node!
  if (join.length === 0 && (over ?? auto) === undefined) throw new NodeRefused('no other node is known')
  const overrides = {
    incarnation: Date.now(),
    listen: [],
    advertise: [],
    paths: undefined,
    auto: auto && { ...auto, listen: [], advertise: [] },
    isLastHandoff: true as const,
  }
  const node = { ...main.settings.node!, ...overrides, join }
  const settings = { ...main.settings, threads: 0, dataDir: undefined, store: undefined, node }
  const temporary = new MainThread({ ...settings, allowExitOnIdle: false }, main.makeCore, undefined, main.nodeCode)
  const { system } = temporary
  for (const event of SUPPRESSED_EVENTS) system.on(event, () => {})
  if (!(await joinCluster(temporary, Hub, node, JOIN_TIMEOUT_MS, JOIN_TIMEOUT_MS, main.store)))
    throw new NodeRefused('it was expelled again')
  return { system, leave: () => system.leave({ deadline: HANDOFF_DRAIN_TIMEOUT_MS }) }
}
