// Remembers the other nodes in the `dataDir`, so that a node rejoins them after a restart, instead of founding another
// cluster.
//
//     known-nodes-NAME.json   { "format": 1, "cluster": "troupe", "self": ["tcp://db1.example:4000"],
//                             "nodes": { "b": ["tcp://db2.example:4000"] } }
//
// Invariants:
// - The file is replaced atomically, so it is always complete.
// - It omits nodes that have left, but keeps nodes that are down, since they may return.
// - A node with `join` forgets the nodes in a copied folder, which may belong to another cluster.
// - A later release may add fields, but does not change the meaning of these.
import { readFileSync } from 'node:fs'
import { mkdir, open } from 'node:fs/promises'
import { join } from 'node:path'
import { InvalidCall } from '../../core/errors.ts'
import { nameOf } from '../membership/membership-view.ts'
import type { VoteRecord } from '../membership/vote-records.ts'
import { renameWithRetry } from '../../disk/rename.ts'

/** The file remembers at most this many other nodes for rejoining: those that came up most recently. */
const MAX_NODES = 32
const FORMAT = 1

interface Stored {
  readonly format: number
  readonly cluster: string
  /** The addresses of the node that wrote the file. Releases before 0.7.0 omit them. */
  readonly self?: readonly string[] | undefined
  readonly nodes: Readonly<Record<string, readonly string[]>>
}

export class KnownNodes {
  readonly #folder: string
  readonly #file: string
  readonly #cluster: string
  /** The addresses by node name, the newest last. */
  readonly #nodes: Map<string, readonly string[]>
  #self: readonly string[] | undefined
  #writing: Promise<void> = Promise.resolve()

  /** Loads the nodes remembered from an earlier run. Throws InvalidCall if the file has invalid content. */
  constructor(folder: string, name: string, cluster: string) {
    this.#folder = folder
    this.#file = join(folder, `known-nodes-${name}.json`)
    this.#cluster = cluster
    const { cluster: before, self, nodes } = read(this.#file)
    this.#self = self
    this.#nodes = new Map(before === cluster ? Object.entries(nodes) : [])
  }
  get addresses(): string[] {
    return [...this.#nodes.values()].flat().reverse()
  }

  /**
   * Forgets the nodes that may have come with a copy of another node's folder. A copy of the files has no `votes`
   * (vote-file.ts). A clone of the whole disk has them, but runs at other addresses than the original.
   */
  forgetCopied(self: readonly string[], votes: readonly VoteRecord[]): void {
    const isOriginal = votes.length > 0 && String(this.#self) === String(self)
    // A file without `self` may have been copied many runs ago, so only the nodes that the votes name are certain.
    const views = this.#self === undefined ? votes.flatMap(({ roster, accepted }) => [roster, accepted?.roster]) : []
    const certain = new Set(views.flatMap(view => view?.members.map(nameOf) ?? []))
    this.#self = self
    if (isOriginal || this.#nodes.size === 0) return
    for (const name of this.#nodes.keys()) if (!certain.has(name)) this.#nodes.delete(name)
    this.#write()
  }
  isUp(name: string, addresses: readonly string[]): void {
    if (this.#nodes.get(name)?.join() === addresses.join()) return
    this.#nodes.delete(name)
    this.#nodes.set(name, addresses)
    if (this.#nodes.size > MAX_NODES) this.#nodes.delete(this.#nodes.keys().next().value!)
    this.#write()
  }
  hasLeft(name: string): void {
    if (this.#nodes.delete(name)) this.#write()
  }
  /** Resolves when all changes are on disk. */
  settled(): Promise<void> {
    return this.#writing
  }

  #write(): void {
    const nodes = Object.fromEntries(this.#nodes)
    const stored: Stored = { format: FORMAT, cluster: this.#cluster, self: this.#self, nodes }
    const text = `${JSON.stringify(stored, undefined, 2)}\n`
    this.#writing = this.#writing
      .then(() => this.#replace(text))
      .catch((error: Error) => {
        process.emitWarning(
          `this node could not store the addresses of the other nodes (${error.message}). Give it join when it starts again, or it may start a cluster of its own`,
          'TroupeWarning',
        )
      })
  }
  async #replace(text: string): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 })
    const next = `${this.#file}.new`
    const file = await open(next, 'w', 0o600)
    try {
      await file.writeFile(text)
      await file.sync()
    } finally {
      await file.close()
    }
    await renameWithRetry(next, this.#file)
  }
}

function read(file: string): Stored {
  let text: string
  try {
    text = readFileSync(file, 'utf8')
  } catch {
    // If the file exists but is unreadable, writing it will fail too, and that emits a warning.
    return { format: FORMAT, cluster: '', nodes: {} }
  }
  const stored = parsed(text)
  if (isStored(stored)) return stored
  throw new InvalidCall(
    `${file} cannot be read by this release of Troupe: remove the file, and give join the addresses of the other nodes, or this node starts a cluster of its own`,
  )
}
function parsed(text: string): Partial<Stored> | null {
  try {
    return JSON.parse(text) as Partial<Stored> | null
  } catch {
    return null
  }
}
function isStored(value: Partial<Stored> | null): value is Stored {
  if (value?.format !== FORMAT || typeof value.cluster !== 'string' || typeof value.nodes !== 'object') return false
  return Object.values(value.nodes ?? {}).every(
    addresses => Array.isArray(addresses) && addresses.every(address => typeof address === 'string'),
  )
}
