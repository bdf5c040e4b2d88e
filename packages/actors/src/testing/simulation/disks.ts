// The disks of a simulated cluster: one for each store that a host opens below a node's `dataDir`.
//
// Invariants:
// - A disk belongs to the name of its node, so it outlives a restart.
// - A sync takes a time that the seed chooses. The end of a node is a power cut for what it has not synced.
import { SimDisk } from '../../disk/sim-disk.ts'
import { type SimulatedFolders, simulatedFolders } from '../../disk/simulated-folders.ts'
import { StoreError } from '../../disk/store-error.ts'
import type { SimThread } from './thread.ts'
import { currentScope } from './waiting.ts'

export const dataDirOf = (node: string): string => `/simulated/${node}`
/** Normalizes a path to forward slashes, as a host may have built it with `path.join` on Windows. */
const withForwardSlashes = (path: string): string => path.replaceAll('\\', '/')

export class SimDisks implements SimulatedFolders {
  /** The `dataDir` of each node that has one, by its id. */
  readonly dataDirs: Map<string, string> = new Map()
  readonly diskByPath: Map<string, SimDisk> = new Map()
  /** The thread that has opened each disk last, and whether it still holds the lock. */
  readonly #owners = new WeakMap<SimDisk, { readonly thread: SimThread; isOpen: boolean }>()

  get paths(): string[] {
    return [...this.diskByPath.keys()]
  }
  open(path: string): ReturnType<SimulatedFolders['open']> {
    const { thread } = currentScope()!
    const { random } = thread.world
    const disk = this.diskByPath.get(withForwardSlashes(path)) ?? new SimDisk(random)
    this.diskByPath.set(withForwardSlashes(path), disk)
    const last = this.#owners.get(disk)
    if (last?.isOpen === true && !last.thread.gone) throw new StoreError('in-use', `${path} is in use`)
    disk.crash(last?.thread.world.store.hasCrashed === true)
    disk.later = run => void afterDiskDelay(thread, run)
    disk.randomBytes = size => Buffer.from(Array.from({ length: size }, () => random.below(256)))
    const owner = { thread, isOpen: true }
    this.#owners.set(disk, owner)
    return { disk, unlock: () => void (owner.isOpen = false) }
  }
}

/** Calls `run` after a simulated disk delay: never if the thread is lost, and late if it is blocked. */
async function afterDiskDelay(thread: SimThread, run: () => void): Promise<void> {
  const { world } = thread
  thread.pendingDiskCallbacks++
  await world.after(world.random.delay(world.latency), thread)
  if (thread.hangs) await thread.core.sleep(0)
  thread.pendingDiskCallbacks--
  run()
}

simulatedFolders.at = path =>
  withForwardSlashes(path).startsWith(dataDirOf('')) ? currentScope()?.thread.world.scheduler.disks : undefined
