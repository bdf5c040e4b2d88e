// What the programs of the Savina suite share. Each has a `run`, which does its work once and checks the result.
// bench/peers/savina.erl and savina.go have the same programs, with the same sizes and the same random numbers.
//
// Invariant: all threads see the same sizes. They are constants of modules, so `--quick` comes by the environment.
import type { System } from '@troupe/actors'

export interface Program {
  /** Calls `restartClock` if what it has done so far is not to be counted. */
  run(system: System, restartClock: () => void): Promise<void>
}

/** The size that Savina defines, or a tiny one that only shows that the program runs. */
export function size(full: number, quick: number): number {
  return process.env['SAVINA_QUICK'] === undefined ? full : quick
}

/** For an ask that waits for the end of a whole run. */
export const PATIENT = { deadline: 60_000 }

export const nextSeed = (seed: number): number => (Math.imul(seed, 1_664_525) + 12_345) & 0x3fffffff
export const below = (seed: number, end: number): number => (seed >> 8) % end

export function check(what: string, found: number, expected: number): void {
  if (found !== expected) throw new Error(`${what}: found ${found}, expected ${expected}`)
}
