// The locations at which airports can run: the threads of this process, or those of several nodes.
//
// Invariants:
// - A location is identified by its index.
// - Airports start round-robin on the first `begin` locations, and neighbouring locations are on different nodes.
// - If that is a single worker thread, the main thread is added as a target for moves.
import { node, type Place, thread } from '@troupe/actors'

/** The locations for airports. Plain data, since the feeder may run on any thread. */
export interface Placement {
  readonly all: readonly Place[]
  /** How many of the first locations in `all` get airports at the start. The others are only targets for moves. */
  readonly begin: number
}

/**
 * Returns the placement over `threads` worker threads of each node, or of this process if `nodes` is empty. With 0
 * threads it uses the main threads.
 */
export function placementOf(threads: number, nodes: readonly string[] = []): Placement {
  const numbers = threads === 0 ? [0] : Array.from({ length: threads }, (_, n) => n + 1)
  const all: Place[] =
    nodes.length === 0 ? numbers.map(n => thread(n)) : numbers.flatMap(n => nodes.map(name => node(name, n)))
  return { all: threads === 1 && all.length === 1 ? [...all, thread(0)] : all, begin: all.length }
}

/** Returns the index of the location where the n-th airport starts. */
export function firstPlace(n: number, { begin }: Placement): number {
  return n % begin
}
