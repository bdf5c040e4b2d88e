// Separates the nodes of a cluster that was recovered from one disk from nodes whose data predates the recovery. Old
// nodes could form a majority of the old replicas, and would answer from another state.
//
//   BLANK ─ meets a recovered node ─▶ its lineage        BLANK ─ becomes a member first ─▶ NEVER_RECOVERED
//
// Invariants:
// - Two nodes link only if they have the same lineage, or one of them is blank.
// - The node with the later lineage refuses.
// - A lineage is on disk before it is used.
import type { LinkRefusal } from './errors.ts'

/** The lineage (recovery id) of a cluster that was never recovered from one disk. */
export const NEVER_RECOVERED = 0
/**
 * The lineage (id of the last recovery from disk) of a node that has no data yet. Such a node adopts that of the
 * cluster that it joins.
 */
export const BLANK = 1

const REFUSAL = 'the cluster was recovered from one disk'

/**
 * True if `why` says that a node was expelled because its data predates the cluster's recovery. Rejoining would fail
 * too.
 */
export const isOutdated = (why: string): boolean => why.startsWith(REFUSAL)

export interface LineageHost {
  /**
   * Stores the lineage (the id of the cluster's last recovery from one disk), with the fact that this node is no longer
   * the only one that has it.
   */
  store(lineage: number): void
  /** Closes all connections, so that their handshakes are repeated. */
  reconnect(): void
}

export class Lineage {
  #value: number
  #isAlone: boolean
  readonly #host: LineageHost

  constructor(value: number, isAlone: boolean, host: LineageHost) {
    this.#value = value
    this.#isAlone = isAlone
    this.#host = host
  }
  get value(): number {
    return this.#value
  }
  /**
   * Called when this node becomes a member. If it has not met a node of a cluster that was recovered from one disk by
   * now, its data counts as never recovered.
   */
  settle(): void {
    if (this.#value === BLANK) this.#value = NEVER_RECOVERED
  }
  /**
   * Returns a refusal if an authenticated peer's data predates this cluster's recovery from one disk. A node without
   * data adopts the peer's recovery id (`lineage`).
   */
  admit({ name, lineage = NEVER_RECOVERED }: { name: string; lineage?: number }): LinkRefusal | undefined {
    if (this.#value === BLANK) return lineage > BLANK ? this.#adopt(lineage) : undefined
    if (lineage !== BLANK && lineage < this.#value) {
      const message = `${REFUSAL}, and node ${name} is from before that: start it with an empty dataDir and a current Troupe`
      return { reason: 'declared-down', message }
    }
    if (!this.#isAlone || lineage > this.#value) return undefined
    const refusal = this.#store(this.#value)
    this.#isAlone = refusal !== undefined
    return refusal
  }
  #adopt(lineage: number): LinkRefusal | undefined {
    const refusal = this.#store(lineage)
    if (refusal !== undefined) return refusal
    this.#value = lineage
    this.#host.reconnect()
    return undefined
  }
  #store(lineage: number): LinkRefusal | undefined {
    try {
      this.#host.store(lineage)
      return undefined
    } catch (error) {
      return { reason: 'not-admitted', message: `a node cannot write to its dataDir: ${(error as Error).message}` }
    }
  }
}
