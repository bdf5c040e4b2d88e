// The table of all actor names of a cluster. It lives on the main thread of the oldest node whose main thread is not
// blocked.
//
// Invariants:
// - A new registry starts empty, and reports a name as free only after every node has reported its names.
// - If an entry may be stale, the registry probes its actor. The thread that hosts the actor claims the name again; a
//   thread that finds the actor stopped releases the name.
import type { Address } from '../actors/address.ts'
import { NodeRefused } from '../errors.ts'
import { keyOf, type NameEntry, NameTable } from '../names/name-table.ts'
import { nameOf } from '../peers/thread-ids.ts'
import { runInBatches } from '../supervision/loss-backlog.ts'
import { NameTombstones } from './name-tombstones.ts'
import type { ClusterThread } from './thread.ts'

/** How often the registry reminds the nodes that have not reported their names. */
const REMINDER_INTERVAL_MS = 1_000
/** A node ignores a reminder until it has the answer to its report. */
const SECOND_REPORT_DELAY_MS = 20

export class NameRegistry extends NameTable {
  readonly #core: ClusterThread
  /** Main threads of other nodes that may have names which are not in the table yet. */
  readonly #unreported = new Set<number>()
  /**
   * The main threads whose names a reset has cleared. One that has missed a brief move of the registry may be in the
   * middle of a report, so only its second report is certain to be whole.
   */
  readonly #cleared = new Set<number>()
  /** The entries of lost threads that wait for their probe. One that a caller needs is probed at once. */
  readonly #unprobed = new Map<string, NameEntry>()
  /** The actors whose names have just been released. */
  readonly #released: NameTombstones
  #cancelReminder: (() => void) | undefined

  constructor(core: ClusterThread) {
    super(core)
    this.#core = core
    this.#released = new NameTombstones(() => core.platform.now())
  }

  /** Clears the table because the registry has moved. `isHere`: it has moved to this thread. */
  reset(isHere: boolean): void {
    const { nodes, threadIds, peers } = this.#core
    for (const { claimer } of this.entries.values()) this.#cleared.add(claimer)
    this.entries.clear()
    this.rivals.clear()
    this.#unreported.clear()
    this.#cancelReminder?.()
    if (!isHere) return
    for (const { id, state } of nodes.all) {
      const thread = threadIds.number(`${id}/0`)
      // Also wait for a departed node while other nodes may still host actors from there.
      if (peers.awaitsReplacement(thread) || (state !== 'joining' && !peers.hasLost(thread)))
        this.#unreported.add(thread)
    }
    this.#remindLater()
  }
  /** Keeps asking nodes to report their names. A node may have missed a brief move of the registry, or have stalled. */
  #remindLater(ms = REMINDER_INTERVAL_MS): void {
    const core = this.#core
    if (this.#unreported.size === 0 || core.phase.isStoppingAll) return
    this.#cancelReminder?.()
    this.#cancelReminder = core.later(ms, () => {
      for (const thread of this.#unreported) {
        if (!core.peers.hasLost(thread)) core.calls.send(thread, 'reportNames', [])
      }
      this.#remindLater()
    })
  }
  /** Records that the process of this main thread has registered all its actor names with this registry. */
  reported(thread: number): void {
    if (this.#cleared.delete(thread)) this.#remindLater(SECOND_REPORT_DELAY_MS)
    else this.#unreported.delete(thread)
  }

  /** Looks up an actor by name. Throws NodeRefused if there is no entry but some node has yet to report its names. */
  override find(key: string): Address | undefined {
    this.#probe(key)
    if (!this.entries.has(key)) this.#checkComplete()
    return super.find(key)
  }
  /** Throws NodeRefused if it is not known yet whether the name is free. */
  override claim(name: string, address: Address, isNew: boolean, claimer: number): void {
    const key = keyOf(name, address)
    if (isNew) this.#probe(key)
    const entry = this.entries.get(key)
    if (entry === undefined && isNew) this.#checkComplete()
    // The holder may have moved before its node went down. That is known once all nodes have acknowledged the loss.
    if (entry?.address.equals(address) === false && this.#isDown(entry.claimer, claimer))
      throw new NodeRefused(`the node of ${entry.address.id} is down, and not all other nodes know that yet; try again`)
    super.claim(name, address, isNew, claimer)
  }
  /**
   * True if the node that holds a name is down. A registration from another incarnation of that node proves this, even
   * before membership reports it.
   */
  #isDown(holder: number, claimer: number): boolean {
    const { nodes, threadIds } = this.#core
    return (
      nodes.isDown(holder) || (holder !== claimer && nameOf(threadIds.node(holder)) === nameOf(threadIds.node(claimer)))
    )
  }
  override release(name: string, address: Address): void {
    this.#released.add(address.id)
    super.release(name, address)
  }
  /**
   * Records that a named actor moved from the process `from` to `to`. Probes it, as it may have moved on or stopped
   * since.
   */
  passed(name: string, address: Address, from: number, to: number): void {
    const entry = this.entries.get(keyOf(name, address))
    if (entry === undefined || (entry.claimer === from && entry.address.equals(address)))
      this.enterAndProbe({ name, address, claimer: to })
  }
  protected override enterAndProbe(entry: NameEntry): void {
    // Skip a name that the moved actor has already released: that release may have overtaken the notice of its move.
    if (this.entries.has(keyOf(entry.name, entry.address)) || !this.#released.has(entry.address.id))
      super.enterAndProbe(entry)
  }
  #checkComplete(): void {
    const [thread] = this.#unreported
    if (thread === undefined) return
    const node = nameOf(this.#core.threadIds.node(thread))
    throw new NodeRefused(
      `node ${node} has not reported the names of its actors yet, so the name may be taken; try again`,
    )
  }

  /**
   * Handles the loss of a remote thread: probes the named actors of its process, and frees the names unless
   * `hasReplacement`.
   */
  claimerGone(thread: number, hasReplacement: boolean): void {
    this.#unreported.delete(thread)
    const probed = new Map<string, NameEntry>()
    for (const [key, entry] of this.entries) {
      // An earlier probe may have been lost with that thread.
      if (entry.claimer === thread || entry.isDoubtful) probed.set(key, entry)
      if (entry.claimer !== thread) continue
      if (hasReplacement || entry.isDoubtful) this.entries.set(key, { ...entry, isDoubtful: true })
      else this.free(key)
    }
    if (probed.size === 0) return
    // Defer the liveness probes: this thread's routing learns of the loss only after the name registry does.
    this.#core.later(0, () => {
      for (const [key, entry] of probed) this.#unprobed.set(key, entry)
      // All at once would block this thread, so that the registry moves, and the releases flood the next one.
      const probes = probed.keys().map(key => this.#probe(key))
      runInBatches(this.#core, probes)
    })
  }
  #probe(key: string): void {
    const entry = this.#unprobed.get(key)
    if (this.#unprobed.delete(key)) this.#core.calls.named(entry!.address, entry!.name)
  }
}
