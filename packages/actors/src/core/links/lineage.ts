// Keeps the nodes of a cluster that was recovered from one disk apart from those whose data is older than the recovery.
// Old nodes could be a majority of the old replicas, and would answer with another state.
//
//   BLANK ─ meets a recovered node ─▶ its lineage        BLANK ─ becomes a member first ─▶ NEVER_RECOVERED
//
// Invariants: two nodes link only if they have one lineage, or one of them is blank. The node with the later lineage
// refuses, so the rule also holds against release 8, which knows nothing of it. A lineage is on disk before it is used.
import type { LinkRefusal } from './errors.ts'

/** Release 8 has this lineage, too. */
export const NEVER_RECOVERED = 0
/** The node has no data yet, and takes the lineage of the cluster that it joins. */
export const BLANK = 1

const REFUSAL = 'the cluster was recovered from one disk'

/** Whether a node was expelled for its lineage. It would be again, however often it came back. */
export const isOutdated = (why: string): boolean => why.startsWith(REFUSAL)

export interface LineageHost {
  /** Stores the lineage, and that this node is not alone in it. */
  store(lineage: number): void
  /** Ends all connections, so that their handshakes are repeated. */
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
  /** This node has become a member. */
  settle(): void {
    if (this.#value === BLANK) this.#value = NEVER_RECOVERED
  }
  /** Judges a peer that has proved who it is. */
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
