// A call that keeps its thread busy for 1 ms, on a machine of any speed. Both pools' threads import it.

/** Calls in flight: enough that no thread of a pool of two waits for the caller to make the next one. */
export const BUSY_CALLS = 8

export function addSlowly(n: number): number {
  const until = performance.now() + 1
  while (performance.now() < until);
  return n + 1
}
