// The levels at which a thread acts on its heap. Each is a share of the limit of V8's old generation, which is what
// `maxOldGenerationSizeMb` and `--max-old-space-size` set. docs/operate/overload.md describes them for users.

export const HEAP_MARKS = {
  /** Evictions go on until the heap is down to this. */
  target: 0.5,
  /** Idle stored keys leave. V8 collects again at the latest halfway to its limit, so a lower heap stays below `full`. */
  tight: 0.6,
  /** Even a thread with few stored keys evicts them. */
  critical: 0.7,
  /** New keys that could not leave again are refused. */
  full: 0.8,
  /** The thread is reported, and gets no actors from placement or balance. */
  warning: 0.85,
  /** Not even parked messages, or the further keys of work that has begun, may fill the heap beyond this. */
  ceiling: 0.9,
} as const

/** The pause after a forced collection, as a multiple of its duration. */
export const PAUSE_FACTOR = 9
