// Keeps the replicas of the replicated actors on nodes that run: on three of them, or on all if there are fewer.
//
// Invariants:
// - All these actors have their replicas on the same nodes.
// - A change ends only when every replica answers again, so that the next loss leaves a majority.
import { setTimeout as sleep } from 'node:timers/promises'
import type { AnyRef } from '@troupe/actors'
import { replicas } from '@troupe/paxos'
import { MIN_NODES_TO_LOSE_ONE } from '../command-line.ts'
import { untilAnswered } from '../durable/retry.ts'

const POLL_INTERVAL_MS = 200

export class ReplicaSet {
  readonly #refs: readonly AnyRef[]
  #nodes: readonly string[]

  constructor(refs: readonly AnyRef[], nodes: readonly string[]) {
    this.#refs = refs
    this.#nodes = nodes
  }

  get nodes(): readonly string[] {
    return this.#nodes
  }

  /** False if too few replicas are on these nodes to decide anything. They are in memory, so none comes back. */
  hasMajorityOn(running: readonly string[]): boolean {
    return this.#nodes.filter(node => running.includes(node)).length > this.#nodes.length / 2
  }

  /** Moves, adds and removes replicas until they fit these nodes. */
  async fit(running: readonly string[], signal: AbortSignal): Promise<void> {
    for (;;) {
      const leaving = this.#nodes.find(node => !running.includes(node))
      const hasRoom = leaving !== undefined || this.#nodes.length < MIN_NODES_TO_LOSE_ONE
      const joining = hasRoom ? running.find(node => !this.#nodes.includes(node)) : undefined
      if (leaving === undefined && joining === undefined) break
      await Promise.all(this.#refs.map(ref => untilAnswered(() => exchange(ref, leaving, joining), { signal })))
      this.#nodes = [...this.#nodes.filter(node => node !== leaving), ...(joining === undefined ? [] : [joining])]
    }
    for (const ref of this.#refs)
      while (!(await this.#isWhole(ref, signal))) await sleep(POLL_INTERVAL_MS, undefined, { signal })
  }

  async #isWhole(ref: AnyRef, signal: AbortSignal): Promise<boolean> {
    const report = await untilAnswered(() => replicas(ref).inspect(), { signal })
    const answering = report.replicas.filter(({ member }) => report.voters.includes(member))
    return (
      report.leader !== undefined && [answering, report.voters].every(({ length }) => length === this.#nodes.length)
    )
  }
}

/** Does nothing if an attempt whose answer was lost has made the change. */
async function exchange(ref: AnyRef, leaving: string | undefined, joining: string | undefined): Promise<void> {
  const group = replicas(ref)
  const report = await group.inspect()
  const voting = report.replicas.filter(({ member }) => report.voters.includes(member)).map(({ node }) => node)
  const isComplete = voting.length > 0 && voting.length === report.voters.length
  if (joining === undefined ? isComplete && !voting.includes(leaving!) : voting.includes(joining)) return
  if (leaving === undefined) return group.add(joining!)
  return joining === undefined ? group.remove(leaving) : group.replace(leaving, joining)
}

/** Returns the node that leads a replicated actor, if any does. */
export async function leaderOf(ref: AnyRef): Promise<string | undefined> {
  const report = await replicas(ref).inspect()
  return report.replicas.find(({ member }) => member === report.leader)?.node
}
