// Copies the `dataDir` of each node that is up, for a backup: every store in it, whichever package writes it and whether
// it is open or not, the list of known nodes, and the record of a recovery.
//
//   copyDataDirs ─▶ a reader on each node ─▶ images of its stores (disk/store-image.ts), in chunks ─▶ folder/NODE/…
//
// Invariants: whatever is in a `dataDir` is copied, left to the caller, or named as omitted. A reader gives out nothing
// but what it has listed. Everything is synced before the copy resolves.
import { behavior, type Context } from '../api/behavior.ts'
import type { Ref } from '../api/ref.ts'
import { BehaviorUnavailable, InvalidCall } from '../core/errors.ts'
import { RELEASE_9 } from '../core/peers/release.ts'
import { readWhole, writeWithin } from '../disk/copied-files.ts'
import { makeDirectory } from '../disk/node-disk.ts'
import { findStores, StoreImage } from '../disk/store-image.ts'
import { RECOVERY_FILE } from '../disk/recovery-record.ts'
import type { Sends } from './host.ts'
import { spawnRoot, surroundings } from './recorded.ts'
import { goneNodes, type Site, sites } from './routing.ts'

/** What `copyDataDirs` has done. */
export interface DataCopy {
  /** The nodes that have a folder in the copy. */
  readonly nodes: readonly string[]
  /** The stores that were copied, as `NODE/PATH`. */
  readonly stores: readonly string[]
  /** What was not copied: `NODE/PATH`, or `NODE` for all of a node, each with the reason. */
  readonly omitted: readonly { readonly path: string; readonly why: string }[]
}
interface Listing {
  readonly stores: readonly string[]
  /** Files that are replaced as a whole, with their bytes. */
  readonly files: readonly (readonly [name: string, bytes: Uint8Array])[]
  readonly others: readonly string[]
}
interface State {
  stores: readonly string[]
  image: StoreImage | undefined
  isUsed: boolean
}

const CHUNK_BYTES = 2 ** 20
const DEADLINE_MS = 60_000

const dataReader = behavior(import.meta, {
  name: 'reader of a data folder',
  state: (): State => ({ stores: [], image: undefined, isUsed: true }),
  started: ctx => void ctx.every(DEADLINE_MS, 'check'),
  stopping: ctx => ctx.state.image?.close(),
  handlers: {
    async list(ctx): Promise<Listing | undefined> {
      const { dataDir, node } = surroundings(ctx)
      if (dataDir === undefined) return undefined
      const { stores, others } = await findStores(dataDir)
      ctx.state.stores = stores
      const known = [`known-nodes-${node}.json`, RECOVERY_FILE]
      const read = async (name: string) => [name, await readWhole(dataDir, name)] as const
      const files = await Promise.all(known.filter(name => others.includes(name)).map(read))
      // a copy of membership votes would be older than what the node has promised
      const own = [...known, `votes-${node}.`]
      return { stores, files, others: others.filter(path => !own.some(name => path.startsWith(name))) }
    },
    /** Gives the names of the store's files. */
    async open(ctx, store: string): Promise<string[]> {
      const { state } = ctx
      if (!state.stores.includes(store)) throw new InvalidCall(`there is no store '${store}' in this node's dataDir`)
      await state.image?.close()
      state.image = await StoreImage.of(`${surroundings(ctx).dataDir}/${store}`)
      return state.image.names
    },
    read(ctx, name: string, at: number): Promise<Uint8Array> {
      ctx.state.isUsed = true
      return ctx.state.image!.read(name, at, CHUNK_BYTES)
    },
    /** The node that copies may be lost. */
    check(ctx: Context<State>): void {
      if (!ctx.state.isUsed) ctx.stop()
      ctx.state.isUsed = false
    },
  },
  options: { list: { deadline: DEADLINE_MS }, open: { deadline: DEADLINE_MS }, read: { deadline: DEADLINE_MS } },
  supervision: { onFault: 'resume' },
})

/**
 * Copies the `dataDir` of each node to `folder/NODE`, while the nodes run. Each store is copied as it was at one moment,
 * with everything that was synced before the call. `except`: the stores that the caller saves itself. Rejects if a node
 * is lost meanwhile, or a file cannot be read or written.
 */
export async function copyDataDirs(by: Sends, folder: string, except: readonly string[] = []): Promise<DataCopy> {
  const copies: DataCopy[] = []
  for (const site of sites(by)) if (site.name !== '') copies.push(await copyNode(by, site, folder, except))
  const down = goneNodes(by, 'down').map(path => ({ path, why: 'this node is down' }))
  return {
    nodes: copies.flatMap(({ nodes }) => nodes),
    stores: copies.flatMap(({ stores }) => stores),
    omitted: [...copies.flatMap(({ omitted }) => omitted), ...down],
  }
}

async function copyNode(by: Sends, site: Site, folder: string, except: readonly string[]): Promise<DataCopy> {
  const { name, release, state } = site
  const skipped = (why: string): DataCopy => ({ nodes: [], stores: [], omitted: [{ path: name, why }] })
  if (state !== 'up' && state !== 'suspect') return skipped(`this node is ${state}`)
  if (release < RELEASE_9) return skipped('this node has an earlier release of Troupe')
  if (site.blocked && site.threads.includes(0)) return skipped('the only thread of this node is blocked')
  let reader: Ref<typeof dataReader>
  try {
    reader = await spawnRoot(by, dataReader, undefined, { on: { node: name }, pinned: true })
  } catch (error) {
    if (error instanceof BehaviorUnavailable) return skipped('the program of this node imports no package with a store')
    throw error
  }
  try {
    return await copyFrom(reader.with({ deadline: DEADLINE_MS }), name, `${folder}/${name}`, except)
  } finally {
    await reader.stop().catch(() => {}) // its node may be lost, and the copy has said so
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
  const omitted = listing.others.map(path => ({ path: `${node}/${path}`, why: 'this is not a store of Troupe' }))
  return { nodes: [node], stores: stores.map(store => `${node}/${store}`), omitted }
}
