// Copies the `dataDir` of each running node for a backup. The copy has every store, open or not and of any package, the
// list of known nodes, and the recovery record.
//
// `copyDataDirs` spawns a reader actor on each node, and fetches images of its stores (disk/store-image.ts) in chunks.
//
// Invariants:
// - Everything in a `dataDir` is copied, left to the caller, or reported as omitted.
// - The store of persistent actors belongs to no single node. It is never copied, and always reported.
// - A reader serves only the stores that it has listed.
// - All files are synced before the copy resolves.
import { behavior, type Context } from '../api/behavior.ts'
import type { Ref } from '../api/ref.ts'
import { BehaviorUnavailable, InvalidCall } from '../core/errors.ts'
import { exists, isPartOf, readWhole, writeWithin } from '../disk/copied-files.ts'
import { makeDirectory } from '../disk/node-disk.ts'
import { findStores, StoreImage } from '../disk/store-image.ts'
import { RECOVERY_FILE } from '../disk/recovery-record.ts'
import { declareTraits } from './declare-traits.ts'
import { receiver, type Sends } from './host.ts'
import { dataHosts } from './nodes/data-hosts.ts'
import { spawnRoot, environmentOf } from './recording/recorded.ts'
import { goneNodes, type Site, sites } from './routing/routing.ts'

/** The result of `copyDataDirs`. */
export interface DataCopy {
  /** The nodes that have a folder in the copy. */
  readonly nodes: readonly string[]
  /** The stores that were copied, as `NODE/PATH`. */
  readonly stores: readonly string[]
  /** The paths that were not copied, each with the reason: `NODE/PATH`, `NODE` for a whole node, or the location of the store of persistent actors. */
  readonly omitted: readonly { readonly path: string; readonly why: string }[]
}
interface Listing {
  readonly stores: readonly string[]
  /** The names and contents of the small files that are always replaced atomically. */
  readonly files: readonly (readonly [name: string, bytes: Uint8Array])[]
  readonly others: readonly string[]
  /** The node's store of persistent actors, if it has one. */
  readonly database?: DataCopy['omitted']
}
interface State {
  stores: readonly string[]
  image: StoreImage | undefined
  isUsed: boolean
}

/** The `path` by which a backup's list of omitted parts names a PostgreSQL store. */
export const POSTGRES_LABEL_IN_BACKUP = 'PostgreSQL'
const CHUNK_BYTES = 2 ** 20
const DEADLINE_MS = 60_000
export const NOT_A_TROUPE_STORE_REASON = 'this is not a store of Troupe'
const NO_STORE_PACKAGE_REASON = 'the program of this node imports no package with a store'

const dataReader = behavior(import.meta, {
  name: 'reader of a data folder',
  state: (): State => ({ stores: [], image: undefined, isUsed: true }),
  started: ctx => void ctx.every(DEADLINE_MS, 'check'),
  stopping: ctx => ctx.state.image?.close(),
  handlers: {
    async list(ctx): Promise<Listing | undefined> {
      const { dataDir, node } = environmentOf(ctx)
      if (dataDir === undefined) return undefined
      const { stores, others } = await findStores(dataDir)
      ctx.state.stores = stores
      const wholeFiles = [`known-nodes-${node}.json`, RECOVERY_FILE]
      const read = async (name: string) => [name, await readWhole(dataDir, name)] as const
      const files = await Promise.all(wholeFiles.filter(name => others.includes(name)).map(read))
      // Membership votes are left out: a restored copy would be older than the node's latest promise.
      const handled = [...wholeFiles, `votes-${node}.`]
      const file = receiver(ctx).core.platform.store?.file
      const isOther = (path: string): boolean =>
        !handled.some(name => path.startsWith(name)) && !(file !== undefined && isPartOf(file, dataDir, path))
      return { stores, files, others: others.filter(isOther), database: omittedDatabase(ctx) }
    },
    /** Takes a point-in-time image of one store for `read` to serve, and returns the names of its files. */
    async open(ctx, store: string): Promise<string[]> {
      const { state } = ctx
      if (!state.stores.includes(store)) throw new InvalidCall(`there is no store '${store}' in this node's dataDir`)
      await state.image?.close()
      state.image = await StoreImage.of(`${environmentOf(ctx).dataDir}/${store}`)
      return state.image.names
    },
    read(ctx, name: string, at: number): Promise<Uint8Array> {
      ctx.state.isUsed = true
      return ctx.state.image!.read(name, at, CHUNK_BYTES)
    },
    /** Stops the reader after an interval without reads, because the node that runs the backup may have been lost. */
    check(ctx: Context<State>): void {
      if (!ctx.state.isUsed) ctx.stop()
      ctx.state.isUsed = false
    },
  },
  options: { list: { deadline: DEADLINE_MS }, open: { deadline: DEADLINE_MS }, read: { deadline: DEADLINE_MS } },
  supervision: { onFault: 'resume' },
})
declareTraits(dataReader, { label: 'data folder reader', internal: true })

/**
 * Copies the `dataDir` of each node to `folder/NODE`, while the nodes run. Each store is copied as it was at one moment,
 * with everything that was synced before the call. `except`: the stores that the caller saves itself. Rejects if a node
 * is lost meanwhile, or a file cannot be read or written.
 */
export async function copyDataDirs(by: Sends, folder: string, except: readonly string[] = []): Promise<DataCopy> {
  const copies: DataCopy[] = []
  for (const site of sites(by)) if (site.name !== '') copies.push(await copyNode(by, site, folder, except))
  const down = goneNodes(by, 'down').map(path => ({ path, why: 'this node is down' }))
  const omitted = [...copies.flatMap(copy => copy.omitted), ...down, ...omittedDatabase(by)]
  return {
    nodes: copies.flatMap(({ nodes }) => nodes),
    stores: copies.flatMap(({ stores }) => stores),
    omitted: [...new Map(omitted.map(item => [item.path, item])).values()],
  }
}

/** True if a part that a backup omits holds data of actors. A missing node holds none once it is decommissioned. */
export async function hasActorData(by: Sends, { path, why }: DataCopy['omitted'][number]): Promise<boolean> {
  if (why === NOT_A_TROUPE_STORE_REASON || why === NO_STORE_PACKAGE_REASON) return false
  if (!why.startsWith('this node is ')) return true
  // If the check of a kind of actor host fails, assume that it has data at the path that the backup omits.
  const counts = [...dataHosts.values()].map(host => host.checkDecommission(by, path).catch(() => 0))
  return (await Promise.all(counts)).some(count => count !== undefined)
}

/** Names the store of the caller's persistent actors, if there is one, and says how to back it up. */
function omittedDatabase(by: Sends): DataCopy['omitted'] {
  const { store, simulated } = receiver(by).core.platform
  if (store === undefined || simulated !== undefined) return []
  const why = 'this is the store of the persistent actors: call system.backup on a node that has it'
  if (store.file === undefined) return [{ path: POSTGRES_LABEL_IN_BACKUP, why }]
  return exists(store.file) ? [{ path: store.file, why }] : []
}

async function copyNode(by: Sends, site: Site, folder: string, except: readonly string[]): Promise<DataCopy> {
  const { name, state } = site
  const skipped = (why: string): DataCopy => ({ nodes: [], stores: [], omitted: [{ path: name, why }] })
  if (state !== 'up' && state !== 'suspect') return skipped(`this node is ${state}`)
  if (site.blocked && site.threads.includes(0)) return skipped('the only thread of this node is blocked')
  let reader: Ref<typeof dataReader>
  try {
    reader = await spawnRoot(by, dataReader, undefined, { on: { node: name }, pinned: true })
  } catch (error) {
    if (error instanceof BehaviorUnavailable) return skipped(NO_STORE_PACKAGE_REASON)
    throw error
  }
  try {
    return await copyFrom(reader.with({ deadline: DEADLINE_MS }), name, `${folder}/${name}`, except)
  } finally {
    await reader.stop({ drain: false }).catch(() => {}) // If the reader's node is lost, `copyFrom` has already failed with that error.
  }
}
async function copyFrom(
  reader: Ref<typeof dataReader>,
  node: string,
  target: string,
  except: readonly string[],
): Promise<DataCopy> {
  const listing = await reader.ask.list()
  if (listing === undefined) return { nodes: [], stores: [], omitted: [] }
  makeDirectory(target)
  const stores = listing.stores.filter(store => !except.includes(store))
  for (const store of stores) {
    for (const file of await reader.ask.open(store))
      await writeWithin(target, `${store}/${file}`, at => reader.ask.read(file, at))
    await writeWithin(target, `${store}/lock`, () => new Uint8Array())
  }
  for (const [file, bytes] of listing.files) await writeWithin(target, file, at => bytes.subarray(at))
  const omitted = listing.others.map(path => ({ path: `${node}/${path}`, why: NOT_A_TROUPE_STORE_REASON }))
  return {
    nodes: [node],
    stores: stores.map(store => `${node}/${store}`),
    omitted: [...omitted, ...(listing.database ?? [])],
  }
}
