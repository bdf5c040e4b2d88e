// Draws workloads from a seed: when calls arrive, how long they may wait, and how slow the service is meanwhile.
//
// Invariants:
// - A workload is plain data. workload-queues.ts runs it on each kind of queue.
// - Deadlines are set around the longest wait in a plain queue. So some workloads just fit, some just do not, and some
//   overload the service by far.

export interface Call {
  readonly at: number
  readonly deadlineMs: number
  /** The work of the call, as a multiple of the usual. */
  readonly weight: number
  /** True if an actor makes the call, while it handles an ask. */
  readonly isNested: boolean
}
/** A period in which work is slower. In a pause, work that starts lasts until the period ends. */
interface Spell {
  readonly from: number
  readonly until: number
  readonly factor: number | 'pause'
}
export interface Workload {
  readonly shape: Shape
  /** How long a usual call takes, if the service takes one at a time. */
  readonly serviceMs: number
  readonly spells: readonly Spell[]
  /** In the order of their arrival. */
  readonly calls: readonly Call[]
}

/** Returns a number from `min` to `max`. */
type Draw = (min: number, max: number) => number
/** Times are in units of one usual call, so a load of 1 is the capacity. */
interface Sketch {
  readonly arrivals: readonly Arrival[]
  readonly spells?: readonly Spell[]
}
interface Arrival {
  readonly at: number
  /** The deadline, as a multiple of the workload's usual one. */
  readonly patience?: number
  readonly weight?: number
  readonly isNested?: boolean
}

/** The range of a workload's usual deadline. A door waits 5 s by default. */
const DEADLINE_MS = [2_000, 4_800] as const
/** A deadline has room for at least so many usual calls, so that an idle service answers in time. */
const MIN_DEADLINE_CALLS = 30

/** Returns evenly spaced arrivals, whose load changes from `load` to `finalLoad`. */
function stream(from: number, length: number, load: number, finalLoad = load): Arrival[] {
  const arrivals: Arrival[] = []
  for (let at = 0; at < length; at += 1 / (load + ((finalLoad - load) * at) / length)) arrivals.push({ at: from + at })
  return arrivals
}
const burst = (at: number, size: number): Arrival[] => Array.from({ length: size }, () => ({ at }))
const crowd = (draw: Draw): Arrival[] => stream(0, draw(80, 130), draw(1.4, 3))

const SKETCHES = {
  'slow spell'(draw) {
    const [from, length] = [draw(0, 30), draw(80, 200)]
    const spells = [{ from, until: from + length, factor: draw(3, 15) }]
    return { arrivals: stream(0, from + length + draw(0, 1) ** 3 * 150, draw(0.6, 0.95)), spells }
  },
  'cold start'(draw) {
    const until = draw(60, 120)
    const spells = [
      { from: 0, until, factor: draw(1, 5) },
      { from: until, until: Infinity, factor: 0.02 },
    ]
    return { arrivals: stream(0, until * draw(1, 1.3), draw(1.5, 3)), spells }
  },
  flood: draw => ({ arrivals: stream(0, draw(100, 160), draw(2, 4)) }),
  ramp(draw) {
    const [up, down, peak] = [draw(60, 120), draw(10, 80), draw(1.8, 3.5)]
    return { arrivals: [...stream(0, up, 0.3, peak), ...stream(up, down, peak, 0.3)] }
  },
  bursts(draw) {
    const arrivals: Arrival[] = []
    for (let [at, left] = [0, Math.floor(draw(2, 6))]; left > 0; left--, at += draw(15, 80))
      arrivals.push(...burst(at, draw(30, 90)))
    return { arrivals }
  },
  pause(draw) {
    const [from, length] = [draw(10, 40), draw(60, 120)]
    const spells = [{ from, until: from + length, factor: 'pause' as const }]
    return { arrivals: stream(0, from + length + draw(0, 120), draw(0.5, 0.95)), spells }
  },
  'uneven work'(draw) {
    return { arrivals: crowd(draw).map(({ at }) => ({ at, weight: draw(0, 1) < 0.1 ? draw(3, 10) : draw(0, 0.8) })) }
  },
  'mixed deadlines'(draw) {
    const patiences = [1, draw(0.3, 1), draw(1, 3)]
    return { arrivals: crowd(draw).map(({ at }) => ({ at, patience: patiences[Math.floor(draw(0, 3))]! })) }
  },
  'nested asks'(draw) {
    const share = Math.min(1, draw(0.2, 1.3))
    return { arrivals: crowd(draw).map(({ at }) => ({ at, isNested: draw(0, 1) < share })) }
  },
  'bulk work'(draw) {
    const [size, length, patience] = [draw(60, 140), draw(0, 1) < 0.5 ? 0.1 : draw(20, 60), draw(2, 5)]
    const bulk = stream(draw(0, 30), length, size / length).map(({ at }) => ({ at, patience }))
    const short = stream(0, 200, draw(0.3, 0.8)).map(({ at }) => ({ at, weight: 0.3 }))
    return { arrivals: [...bulk, ...short] }
  },
} satisfies Record<string, (draw: Draw) => Sketch>

type Shape = keyof typeof SKETCHES
export const SHAPES = Object.keys(SKETCHES) as Shape[]

/** Consecutive seeds go round the shapes. */
export function workloadOf(seed: number): Workload {
  const draw = drawsOf(seed)
  const shape = SHAPES[seed % SHAPES.length]!
  const sketch: Sketch = SKETCHES[shape](draw)
  const arrivals = sketch.arrivals.toSorted((a, b) => a.at - b.at)
  const spells = sketch.spells ?? []
  const fit = [draw(1.02, 1.3), draw(0.8, 1), draw(0.15, 0.8)][Math.floor(draw(0, 3))]!
  const deadlineMs = draw(...DEADLINE_MS)
  const serviceMs = deadlineMs / Math.max(MIN_DEADLINE_CALLS, fit * longestWait(arrivals, spells))
  return {
    shape,
    serviceMs,
    spells: spells.map(({ from, until, factor }) => ({ from: from * serviceMs, until: until * serviceMs, factor })),
    calls: arrivals.map(({ at, patience = 1, weight = 1, isNested = false }) => {
      return { at: at * serviceMs, deadlineMs: Math.round(patience * deadlineMs), weight, isNested }
    }),
  }
}

/** Returns how long work takes that starts at `now`, and would usually take `usualMs`. */
export function durationOf(spells: readonly Spell[], now: number, usualMs: number): number {
  const spell = spells.find(({ from, until }) => from <= now && now < until)
  if (spell === undefined) return usualMs
  return spell.factor === 'pause' ? spell.until - now + usualMs : spell.factor * usualMs
}

/** Returns the longest time to a reply, in a queue that serves everybody in order. */
function longestWait(arrivals: readonly Arrival[], spells: readonly Spell[]): number {
  let [freeAt, longest] = [0, 0]
  for (const { at, weight = 1 } of arrivals) {
    const start = Math.max(freeAt, at)
    freeAt = start + durationOf(spells, start, weight)
    longest = Math.max(longest, freeAt - at)
  }
  return longest
}

/** A linear congruential generator. Its first numbers are skipped, as those of neighbouring seeds are alike. */
function drawsOf(seed: number): Draw {
  let state = Math.imul(seed, 0x9e3779b1)
  const next = (): number => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32
  for (let skipped = 0; skipped < 8; skipped++) next()
  return (min, max) => min + (max - min) * next()
}
