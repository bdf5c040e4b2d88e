// Draws flights as arcs on a canvas, each in the colour of its origin's node.
//
// Invariants:
// - An arc starts only once the departure of its flight is stored, so the airports of a silent node send none.
// - With reduced motion, the arcs of the last flights stand still, and change every few seconds.
import type { Chart } from '../src/serve/chart.ts'
import { byId } from './dom.ts'
import { colourOf } from './marks.ts'

type Point = readonly [x: number, y: number]
interface Arc {
  readonly from: Point
  readonly to: Point
  readonly colour: string
  readonly startsAt: number
  readonly durationMs: number
}

/** Arcs of one message start at random within this time, which hides the rhythm of the messages. */
const SPREAD_MS = 500
const MAX_ARCS = 300
/** The length of a flight's trail, as a part of its route. */
const TRAIL = 0.55
const STILL = { arcs: 60, intervalMs: 5_000 }

export class Flights {
  readonly #chart: Chart
  readonly #canvas = byId<HTMLCanvasElement>('flights')
  readonly #context = this.#canvas.getContext('2d')!
  readonly #reducedMovement = matchMedia('(prefers-reduced-motion: reduce)')
  #arcs: Arc[] = []
  #stillDrawnAt = -Infinity

  constructor(chart: Chart) {
    this.#chart = chart
    requestAnimationFrame(this.#onFrame)
  }

  add(origin: string, destination: string, node: string | undefined): void {
    const [from, to] = [this.#chart.positions[origin], this.#chart.positions[destination]]
    if (from === undefined || to === undefined || node === undefined) return
    const durationMs = 1_300 + 3 * Math.hypot(to[0] - from[0], to[1] - from[1])
    const startsAt = performance.now() + Math.random() * SPREAD_MS
    if (this.#arcs.push({ from, to, colour: colourOf(node), startsAt, durationMs }) > MAX_ARCS) this.#arcs.shift()
  }

  readonly #onFrame = (now: number): void => {
    requestAnimationFrame(this.#onFrame)
    if (!this.#reducedMovement.matches) {
      this.#arcs = this.#arcs.filter(({ startsAt, durationMs }) => now < startsAt + durationMs)
      this.#draw(this.#arcs, ({ startsAt, durationMs }) => {
        const head = ((now - startsAt) / durationMs) * (1 + TRAIL)
        return [head - TRAIL, head]
      })
    } else if (this.#arcs.length > 0 && now - this.#stillDrawnAt > STILL.intervalMs) {
      this.#stillDrawnAt = now
      this.#draw(this.#arcs.splice(0).slice(-STILL.arcs), () => [0, 1])
    }
  }

  /** Draws the part of each arc between a tail and a head, which are fractions of its route. */
  #draw(arcs: readonly Arc[], partOf: (arc: Arc) => [tail: number, head: number]): void {
    const [canvas, context] = [this.#canvas, this.#context]
    const width = Math.round(canvas.clientWidth * devicePixelRatio)
    const scale = width / this.#chart.width
    if (canvas.width !== width) [canvas.width, canvas.height] = [width, Math.round(this.#chart.height * scale)]
    context.setTransform(scale, 0, 0, scale, 0, 0)
    context.clearRect(0, 0, this.#chart.width, this.#chart.height)
    context.lineWidth = Math.max(1.3, (0.8 * devicePixelRatio) / scale)
    context.lineCap = 'round'
    const style = getComputedStyle(canvas)
    for (const arc of arcs) {
      const [tail, head] = partOf(arc)
      if (head > 0) drawTrail(context, arc, tail, head, style.getPropertyValue(arc.colour))
    }
  }
}

/** Draws a trail that fades towards its tail. `colour` has the form #rrggbb. */
function drawTrail(context: CanvasRenderingContext2D, arc: Arc, tail: number, head: number, colour: string): void {
  const [start, end] = [Math.max(0, tail), Math.min(1, head)]
  const fade = context.createLinearGradient(...blossom(arc, tail, tail), ...blossom(arc, head, head))
  fade.addColorStop(0, `${colour}00`)
  fade.addColorStop(1, `${colour}b8`)
  context.strokeStyle = fade
  context.beginPath()
  context.moveTo(...blossom(arc, start, start))
  context.quadraticCurveTo(...blossom(arc, start, end), ...blossom(arc, end, end))
  context.stroke()
}

/**
 * The blossom of an arc, which is a quadratic Bézier curve that bends north. With s = t it is the point at t. Otherwise
 * it is the control point of the piece from s to t.
 */
function blossom({ from, to }: Arc, s: number, t: number): [x: number, y: number] {
  const [dx, dy] = [to[0] - from[0], to[1] - from[1]]
  const bend = dx < 0 ? -0.18 : 0.18
  const control = [from[0] + dx / 2 + dy * bend, from[1] + dy / 2 - dx * bend] as const
  const at = (axis: 0 | 1): number =>
    (1 - s) * (1 - t) * from[axis] + (s + t - 2 * s * t) * control[axis] + s * t * to[axis]
  return [at(0), at(1)]
}
