// Pauses actors that the cluster may restart elsewhere after declaring this node down: keyed actors and their routers.
//
// Invariants:
// - Such an actor starts no turn unless this node holds leases from a majority. No node is declared down before those
//   expire.
// - The clock is checked before each turn, so this also holds after a pause of the process. A running turn continues.
import { isPerNode } from '../supervision/work-rules.ts'
import type { Cell } from '../turns/cell.ts'
import type { GroupThread } from './thread.ts'

/**
 * The pause between two checks whether this node holds leases from a majority again, so that its paused actors may run.
 */
const LEASE_POLL_MS = 10

export class LeaseGate {
  readonly #core: GroupThread
  /** The actors that are paused until this node holds its leases again. */
  readonly #held = new Set<Cell>()

  constructor(core: GroupThread) {
    this.#core = core
  }

  /** Makes an actor start turns only while its node holds leases from a majority, from now on and after any move. */
  bind(cell: Cell): void {
    if (this.#core.platform.leased === undefined || isPerNode(cell)) return // no other node takes its place
    cell.ensureExtra().leased = cell.ensureExtra().attention = true
  }
  /** True if the actor may start a turn now. Otherwise it is scheduled again when the leases are back. */
  allows(cell: Cell): boolean {
    if (this.#core.platform.leased!()) return true
    if (this.#held.size === 0) this.#pollLater()
    this.#held.add(cell)
    return false
  }
  #pollLater(): void {
    this.#core.later(LEASE_POLL_MS, () => {
      if (!this.#core.platform.leased!()) return this.#pollLater()
      for (const cell of this.#held) if (cell.status === 'running') this.#core.scheduler.enqueue(cell)
      this.#held.clear()
    })
  }
}
