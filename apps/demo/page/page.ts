// The script of the demo's page. It shows totals, the busiest airports, and the node and thread of each airport. All
// data comes from the tower's live answers.
//
// Invariants:
// - Airports keep their order within a thread, so only real moves are visible.
// - The table is sorted only occasionally, because rows that jump with each answer cannot be read.
import { client } from '@troupe/actors/client'
import type { Api } from '../src/serve/doors.ts'
import type { Cluster, Order, ObservedAirport } from '../src/serve/tower.ts'

const byId = (id: string): HTMLElement => document.getElementById(id)!
function make(tag: string, of: { text?: string; name?: string }, ...children: Node[]): HTMLElement {
  const element = document.createElement(tag)
  element.textContent = of.text ?? null
  element.className = of.name ?? ''
  element.append(...children)
  return element
}
const integers = new Intl.NumberFormat('en')
const tenths = new Intl.NumberFormat('en', { minimumFractionDigits: 1, maximumFractionDigits: 1 })
const mean = (total: number, count: number): string =>
  count === 0 ? '–' : tenths.format(total / count).replace('-', '−')

let answers = 0

// ── the totals ──
/** The landing rate is averaged over this many answers. */
const RATE_WINDOW_ANSWERS = 6
const landings: { readonly at: number; readonly landed: number }[] = []

function showTotals(airports: readonly ObservedAirport[]): void {
  const sum = (of: (airport: ObservedAirport) => number): number =>
    airports.reduce((all, airport) => all + of(airport), 0)
  const now = { at: performance.now(), landed: sum(airport => airport.landed) }
  if (answers > 0 && landings.push(now) > RATE_WINDOW_ANSWERS) landings.shift() // skips the first answer, whose age is unknown
  const first = landings[0] ?? now
  const seconds = (now.at - first.at) / 1_000
  byId('landed').textContent = integers.format(now.landed)
  byId('rate').textContent = seconds === 0 ? '–' : integers.format(Math.round((now.landed - first.landed) / seconds))
  byId('delay').textContent = `${mean(
    sum(airport => airport.delayTotal),
    now.landed,
  )} min`
  byId('count').textContent = integers.format(airports.length)
}

// ── the table ──
const ROWS = 14
/** The table is sorted again after this many answers. */
const RESORT_EVERY_ANSWERS = 5
let shown: readonly string[] = []

function showBusiest(airports: readonly ObservedAirport[]): void {
  if (answers % RESORT_EVERY_ANSWERS === 0 || shown.length < ROWS) {
    const traffic = ({ departed, landed }: ObservedAirport): number => departed + landed
    shown = airports
      .toSorted((a, b) => traffic(b) - traffic(a))
      .slice(0, ROWS)
      .map(({ code }) => code)
  }
  const seen = new Map(airports.map(airport => [airport.code, airport]))
  const rows = shown.flatMap(code => {
    const airport = seen.get(code)
    if (airport === undefined) return []
    const { city, departed, landed, delayTotal, node, thread } = airport
    return make(
      'tr',
      {},
      make('td', {}, make('span', { text: code, name: 'code' }), make('span', { text: city, name: 'city' })),
      make('td', { text: integers.format(departed), name: 'wide' }),
      make('td', { text: integers.format(landed) }),
      make('td', { text: mean(delayTotal, landed) }),
      make('td', { text: `${node} · ${thread}`, name: 'place' }),
    )
  })
  byId('rows').replaceChildren(...rows)
}

// ── where the airports run ──
/** How long an airport stays highlighted after a move. */
const HIGHLIGHT_MS = 5_000
interface Chip {
  readonly element: HTMLElement
  place: string
  flights: number
  /** The airport's recent flights per answer, as an exponential moving average. */
  heat: number
}
const chips = new Map<string, Chip>()

function showPlaces(airports: readonly ObservedAirport[], { nodes }: Cluster): void {
  for (const airport of airports) update(airport)
  const hottest = Math.max(1, ...[...chips.values()].map(({ heat }) => heat))
  for (const { element, heat } of chips.values())
    element.style.setProperty('--share', String(0.06 + 0.5 * Math.sqrt(heat / hottest)))

  const all = new Set([...nodes, ...airports.map(({ node }) => node)])
  const panels = [...all].map(name => {
    const here = Map.groupBy(
      airports.filter(({ node }) => node === name),
      ({ thread }) => thread,
    )
    const threads = [...here]
      .toSorted(([a], [b]) => a - b)
      .map(([thread, onThread]) => {
        const label = make('p', { text: `Thread ${thread} · ${onThread.length} airports` })
        const row = make('div', { name: 'airports' }, ...onThread.map(({ code }) => chips.get(code)!.element))
        return make('div', { name: 'thread' }, label, row)
      })
    const none = make('div', { name: 'thread' }, make('p', { text: 'No airports yet' }))
    return make('div', { name: 'node' }, make('h3', { text: name }), ...(threads.length > 0 ? threads : [none]))
  })
  byId('nodes').replaceChildren(...panels)
}

function update({ code, node, thread, departed, landed }: ObservedAirport): void {
  const [place, flights] = [`${node} ${thread}`, departed + landed]
  const chip = chips.get(code)
  if (chip === undefined) {
    chips.set(code, { element: make('span', { text: code }), place, flights, heat: 0 })
    return
  }
  if (chip.place !== place) {
    chip.element.className = 'new'
    setTimeout(() => (chip.element.className = ''), HIGHLIGHT_MS)
  }
  Object.assign(chip, { place, flights, heat: chip.heat * 0.7 + (flights - chip.flights) * 0.3 })
}

// ── the gateway ──
const stateLabels = { open: 'Live', waiting: 'Connecting again', refused: 'Load this page again' }
const show = (state: keyof typeof stateLabels): void => {
  byId('state').textContent = stateLabels[state]
  byId('state').dataset['state'] = state
}
const { tower } = client<Api>('/api', { state: show, changed: () => show('refused') })
let cluster: Cluster = { nodes: [], most: 0, changing: true }

tower.live('airports', airports => {
  showTotals(airports)
  showBusiest(airports)
  showPlaces(airports, cluster)
  answers++
})
/** How many airports have moved since the current change of nodes started. */
let moves = 0
function showMoves(): void {
  const text = moves > 0 ? `${integers.format(moves)} have moved` : 'One moment …'
  byId('moves').textContent = moves > 0 || cluster.changing ? text : ''
}
tower.live('cluster', now => {
  if (now.changing && !cluster.changing) moves = 0
  cluster = now
  showMoves()
  const [count, wanted] = [now.nodes.length, { grow: now.most, shrink: 1 }]
  for (const button of document.querySelectorAll('button'))
    button.disabled = now.changing || wanted[button.id as Order] === count
})
tower.on('moved', () => {
  moves++
  showMoves()
})
for (const order of ['grow', 'shrink'] as const) {
  byId(order).onclick = () => tower.ask[order]().catch((error: Error) => (byId('moves').textContent = error.message))
}
