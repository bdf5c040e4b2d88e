// Collects what the nodes report of the two counters, to show it, and to say what a cut has done to them.
//
// Invariant: an addition counts as acknowledged only if its node has reported that. A killed node may have made more.
import type { Readings } from '../durable/counters.ts'
import type { View } from './display.ts'

export class Tally {
  readonly #latest = new Map<string, View['counters'][string]>()
  /** How many additions the available counter has acknowledged to each node. */
  readonly #acknowledged = new Map<string, number>()

  record(node: string, { replicated, available, acknowledged }: Readings): void {
    this.#latest.set(node, { replicated, available })
    this.#acknowledged.set(node, this.acknowledgedTo(node) + acknowledged)
  }

  /** Returns the last readings of these nodes, and forgets those of all others. */
  latest(nodes: readonly string[]): View['counters'] {
    for (const node of this.#latest.keys()) if (!nodes.includes(node)) this.#latest.delete(node)
    return Object.fromEntries(this.#latest)
  }

  acknowledgedTo(node: string): number {
    return this.#acknowledged.get(node) ?? 0
  }
  get acknowledged(): number {
    return this.#acknowledged.values().reduce((sum, count) => sum + count, 0)
  }
}
