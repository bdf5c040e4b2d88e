// Reads the vault of a lost thread, and rebuilds its actors. checkpoint-record.ts describes the format.
//
// Invariants:
// - If an actor has two records, because it returned while the old one was being dropped, the higher epoch wins.
// - The actor may be alive elsewhere with a still higher epoch. The caller must check that.
// - A rebuilt actor is not registered yet, and its timers are not set. Its turn counter starts at a random value, so
//   that its turns are not mistaken for earlier ones.
import type { Address } from '../actors/address.ts'
import { restoreRuntimeState } from '../moving/restore.ts'
import type { Source } from '../behaviors/definition.ts'
import { Cell } from '../turns/cell.ts'
import {
  type SpawnExtras,
  HEAD_BYTES,
  INIT,
  HAS_EXTRAS,
  OFFERED,
  type PendingMove,
  PINNED,
  type StateExtras,
  UNPINNED,
} from './checkpoint-record.ts'
import { FLAT } from '../frames/frame.ts'
import type { VaultRecord } from '../platform.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { restoreStateFromCopy } from '../turns/state-copy.ts'
import type { FailoverThread } from './thread.ts'

/**
 * An actor of a lost thread, as saved in its vault (shared memory that outlives the thread): the actor's spawn record
 * and its last checkpoint, if any.
 */
export class SavedActor {
  readonly #core: FailoverThread
  readonly #source: Source | Uint8Array
  readonly #spawnRecord: Uint8Array
  readonly #initAt: number
  /** The actor's protocol (its behavior's name, version and handlers) at the time the record was written. */
  readonly #protocol: Protocol
  readonly #state: Uint8Array | undefined
  readonly #as: SpawnExtras[3]
  /** The records of its keys, if the actor is a host. */
  readonly keys: Uint8Array[] = []
  readonly address: Address
  readonly epoch: number
  readonly parent: Address | undefined
  readonly name: string | undefined
  readonly pinned: boolean | undefined
  readonly move: PendingMove | undefined

  constructor(core: FailoverThread, record: VaultRecord, source: Source | undefined, state: Uint8Array | undefined) {
    const { home, birth, serial, protocol, bytes } = record
    const [flags, epoch, , first] = headOf(bytes)
    const extras = (flags & HAS_EXTRAS) === 0 ? undefined : this.#decodeExtras(core, bytes, first)
    const [parent, name, sealed, as, move] = extras ?? []
    this.move = move
    this.#as = as
    this.#core = core
    this.#spawnRecord = bytes
    this.#initAt = (flags & INIT) === 0 ? -1 : HEAD_BYTES + first
    this.#source = sealed ?? source!
    this.#state = state
    this.#protocol = core.behaviors.protocol(protocol)
    this.address = core.address(this.#protocol, home, birth, serial)
    this.epoch = epoch
    this.parent = parent?.address
    this.name = name
    this.pinned = (flags & (PINNED | UNPINNED)) === 0 ? undefined : (flags & PINNED) !== 0
  }
  #decodeExtras(core: FailoverThread, bytes: Uint8Array, length: number): SpawnExtras {
    return core.platform.codec.decode(bytes, HEAD_BYTES, HEAD_BYTES + length, core) as SpawnExtras
  }

  /** True if the actor has a checkpoint. Otherwise it restarts with fresh state. */
  get hasState(): boolean {
    return this.#state !== undefined
  }

  /** Rebuilds the actor. Rejects if its behavior cannot be loaded, or refuses the saved state. */
  async actor(): Promise<Cell> {
    const core = this.#core
    const { codec } = core.platform
    const source = this.#source
    const from = source instanceof Uint8Array ? codec.decode(source, 0, source.length, core) : source
    const loaded = await core.upgrades.load(from as Source, this.#protocol)
    // The canonical address object may have changed during the load.
    const address = core.routes.of(this.address)
    const cell = new Cell(core, address, 'arriving', undefined, this.parent)
    cell.loaded = loaded
    address.learn(loaded.protocol)
    if (this.#initAt >= 0) cell.init = codec.decode(this.#spawnRecord, this.#initAt, this.#spawnRecord.length, cell)
    cell.pinned = this.pinned
    cell.turns = (core.platform.random() * 2 ** 30) | 0 // not negative, or other nodes would refuse its move
    cell.ensureExtra().epoch = this.epoch
    cell.ensureExtra().name = this.name
    if (this.#as !== undefined) {
      cell.ensureExtra().as = core.copyFor(this.#as, cell) as SpawnExtras[3]
      core.leaseGate.bind(cell)
    }
    if (this.#state !== undefined) restore(cell, this.#state, this.#protocol)
    return cell
  }
}

function restore(cell: Cell, bytes: Uint8Array, protocol: Protocol): void {
  const { codec } = cell.core.platform
  const [, lives, encoding, length] = headOf(bytes)
  const end = HEAD_BYTES + length
  const plain = encoding === FLAT ? codec.readFlat(bytes, HEAD_BYTES) : codec.decode(bytes, HEAD_BYTES, end, cell)
  restoreStateFromCopy(cell, protocol, plain)
  cell.ensureExtra().endedIncarnations = lives
  if (end === bytes.length) return
  const { timersMade, restarts, ...things } = codec.decode(bytes, end, bytes.length, cell) as StateExtras
  cell.ensureExtra().timerCount = timersMade
  cell.ensureExtra().restarts = restarts
  restoreRuntimeState(cell, things, cell.loaded!.behavior.checkpoint !== 'turn')
}

function headOf(bytes: Uint8Array): [number, number, number, number] {
  const words = new Int32Array(bytes.buffer, bytes.byteOffset, HEAD_BYTES >> 2)
  return [words[0]!, words[1]!, words[2]!, words[3]!]
}

/** Reads all actors from a lost thread's vault (its checkpoint store in shared memory), each actor once. */
export function savedActors(core: FailoverThread, thread: number): SavedActor[] {
  const sources = new Map<number, Source>()
  const spawnRecords = new Map<string, VaultRecord>()
  const states = new Map<string, VaultRecord>()
  const keyRecords: VaultRecord[] = []
  for (const record of core.platform.vaultOf(thread)) {
    const { kind, handle, bytes } = record
    if (kind === 'source') sources.set(handle, core.platform.codec.decode(bytes, 0, bytes.length, core) as Source)
    else if (kind === 'key') keyRecords.push(record)
    else if (!isOffered(record)) keepNewer(kind === 'birth' ? spawnRecords : states, record)
  }
  const actors = new Map<string, SavedActor>()
  for (const [key, birth] of spawnRecords) {
    const state = states.get(key)
    const source = sources.get(headOf(birth.bytes)[2])
    actors.set(
      key,
      new SavedActor(core, birth, source, state && epochOf(state) === epochOf(birth) ? state.bytes : undefined),
    )
  }
  for (const record of keyRecords) actors.get(actorOf(record))?.keys.push(record.bytes)
  return [...actors.values()]
}

/**
 * Lists the address and move count of each actor in a lost thread's vault (its checkpoint store). An actor may appear
 * more than once.
 */
export function* spawnRecordsOf(core: FailoverThread, thread: number): Iterable<{ address: Address; epoch: number }> {
  for (const record of core.platform.vaultOf(thread)) {
    const { kind, home, birth, serial, protocol } = record
    if (kind !== 'birth' || isOffered(record)) continue
    yield { address: core.address(core.behaviors.protocol(protocol), home, birth, serial), epoch: epochOf(record) }
  }
}

/** Returns a test for whether a lost thread had a copy of an actor that it had not saved, and so had never started. */
export function unsavedCopiesOf(core: FailoverThread, thread: number): (address: Address) => boolean {
  const offered = new Set<string>()
  for (const record of core.platform.vaultOf(thread)) if (isOffered(record)) offered.add(actorOf(record))
  return address => offered.has(actorOf(address))
}

const isOffered = ({ kind, bytes }: VaultRecord): boolean => kind === 'birth' && (headOf(bytes)[0] & OFFERED) !== 0
const actorOf = ({ home, birth, serial }: VaultRecord | Address): string => `${home}.${birth}.${serial}`

function keepNewer(all: Map<string, VaultRecord>, record: VaultRecord): void {
  const key = actorOf(record)
  const known = all.get(key)
  if (known === undefined || epochOf(known) < epochOf(record)) all.set(key, record)
}
function epochOf({ kind, bytes }: VaultRecord): number {
  return headOf(bytes)[kind === 'birth' ? 1 : 0]
}
