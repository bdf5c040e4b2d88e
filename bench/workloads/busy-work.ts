// Calls that keep their thread busy for 1 ms or 10 µs, on a machine of any speed. All pools' threads import them.

/** Calls in flight: enough that no thread of a pool of two waits for the caller to make the next one. */
export const BUSY_CALLS = 8

export function addSlowly(n: number): number {
  const until = performance.now() + 1
  while (performance.now() < until);
  return n + 1
}

/** The calls in flight of the subject `calls`. */
export const CALLERS = 100

export function addBriefly(n: number): number {
  const until = performance.now() + 0.01
  while (performance.now() < until);
  return n + 1
}
