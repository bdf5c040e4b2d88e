// The map: the land, and each airport with the mark of its node. The larger a mark, the more flights have landed.
//
// Invariants:
// - Marks and labels keep a readable size in pixels, whatever the size of the map.
// - A label is drawn only where it covers no other label, and no mark of a labelled airport.
import type { Chart } from '../src/serve/chart.ts'
import type { ObservedAirport } from '../src/serve/tower.ts'
import { byId, svg } from './dom.ts'
import { paint } from './marks.ts'

interface Box {
  readonly x: number
  readonly y: number
  readonly width: number
  readonly height: number
}

const LABEL = { width: 28, height: 13 }
/** One airport is labelled for so many pixels of the map's width. */
const PIXELS_PER_LABEL = 48

export class AirportMap {
  readonly #chart: Chart
  readonly #marks = new Map<string, SVGElement>()
  readonly #markLayer = svg('g', {})
  readonly #labelLayer = svg('g', { class: 'labels' })
  #airports: readonly ObservedAirport[] = []

  constructor(chart: Chart) {
    this.#chart = chart
    const land = byId('land')
    land.setAttribute('viewBox', `0 0 ${chart.width} ${chart.height}`)
    land.append(svg('path', { class: 'land', d: chart.land }), svg('path', { class: 'borders', d: chart.borders }))
    byId('airports').append(this.#markLayer, this.#labelLayer)
    new ResizeObserver(() => this.show(this.#airports)).observe(byId('map'))
  }

  /** Shows the airports, which come with the busiest first. */
  show(airports: readonly ObservedAirport[]): void {
    this.#airports = airports
    const { clientWidth } = byId('map')
    const scale = clientWidth / this.#chart.width
    const busiest = Math.max(1, ...airports.map(({ landed }) => landed))
    const boxes = new Map<string, Box>()
    for (const airport of airports) {
      const position = this.#chart.positions[airport.code]
      if (position === undefined) continue
      const [x, y] = [position[0] * scale, position[1] * scale]
      const radius = (3.3 + 6.5 * Math.sqrt(airport.landed / busiest)) * Math.min(1, 0.45 + 0.65 * scale)
      this.#showMark(airport, x, y, radius)
      boxes.set(airport.code, { x: x - radius, y: y - radius, width: 2 * radius, height: 2 * radius })
    }
    for (const [code, mark] of this.#marks) if (!boxes.has(code) && this.#marks.delete(code)) mark.remove()
    this.#showLabels([...boxes], Math.round(clientWidth / PIXELS_PER_LABEL))
  }

  #showMark({ code, city, node, thread, isSilent }: ObservedAirport, x: number, y: number, radius: number): void {
    let mark = this.#marks.get(code)
    if (mark === undefined) {
      mark = svg('path', { class: 'mark', 'data-code': code }, svg('title', {}))
      this.#marks.set(code, mark)
      this.#markLayer.append(mark)
    } else if (mark.dataset['node'] !== node) this.#ripple(x, y, node)
    // only what has changed is set, as each assignment makes the browser repaint the mark
    if (mark.dataset['node'] !== node) paint(mark, node)
    const transform = `translate(${x.toFixed(1)} ${y.toFixed(1)}) scale(${radius.toFixed(1)})`
    if (mark.getAttribute('transform') !== transform) mark.setAttribute('transform', transform)
    mark.classList.toggle('silent', isSilent)
    mark.firstChild!.textContent = `${code} ${city}: ${node}, thread ${thread}${isSilent ? ', not answering' : ''}`
  }

  /** Draws the eye to an airport that has moved to another node. */
  #ripple(x: number, y: number, node: string): void {
    if (matchMedia('(prefers-reduced-motion: reduce)').matches) return
    const ripple = svg('circle', { class: 'ripple', cx: x, cy: y, r: 16 })
    paint(ripple, node)
    ripple.addEventListener('animationend', () => ripple.remove())
    this.#markLayer.prepend(ripple)
  }

  /** Labels the first `count` airports, each on the side where it covers the fewest marks. */
  #showLabels(marks: readonly (readonly [code: string, box: Box])[], count: number): void {
    const labelled = marks.slice(0, count)
    const taken = labelled.map(([, box]) => box)
    const covered = (label: Box): number => marks.filter(([, mark]) => overlap(label, mark)).length
    const labels = labelled.flatMap(([code, mark]) => {
      const free = placesAround(mark).filter(place => place.x >= 0 && !taken.some(other => overlap(place, other)))
      const [box] = free.toSorted((a, b) => covered(a) - covered(b))
      if (box === undefined) return []
      taken.push(box)
      return svg('text', { x: box.x + box.width / 2, y: box.y + box.height / 2 }, code)
    })
    this.#labelLayer.replaceChildren(...labels)
  }
}

/** Returns the places for a label: right of the mark, left of it, above and below. */
function placesAround({ x, y, width, height }: Box): Box[] {
  const [middleX, middleY] = [x + (width - LABEL.width) / 2, y + (height - LABEL.height) / 2]
  return [
    { ...LABEL, x: x + width + 2, y: middleY },
    { ...LABEL, x: x - LABEL.width - 2, y: middleY },
    { ...LABEL, x: middleX, y: y - LABEL.height - 2 },
    { ...LABEL, x: middleX, y: y + height + 2 },
  ]
}

const overlap = (a: Box, b: Box): boolean =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height
