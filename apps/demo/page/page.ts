// What the page shows: totals, the busiest airports, and on which node and thread each one runs. All of it follows the
// tower's live answers; the page keeps nothing that a fresh answer would not tell it.
//
// Invariants: an airport keeps its place among the others of its thread, so that only what moves is seen to move. The
// table is sorted again now and then, not with each answer, as nobody can read rows that jump.
import { client } from '@troupe/actors/client'
import type { Api } from '../src/serve/doors.ts'
import type { Cluster, Order, Seen } from '../src/serve/tower.ts'

const byId = (id: string): HTMLElement => document.getElementById(id)!
function make(tag: string, of: { text?: string; name?: string }, ...children: Node[]): HTMLElement {
  const element = document.createElement(tag)
  element.textContent = of.text ?? null
  element.className = of.name ?? ''
  element.append(...children)
  return element
}
const whole = new Intl.NumberFormat('en')
const tenths = new Intl.NumberFormat('en', { minimumFractionDigits: 1, maximumFractionDigits: 1 })
const mean = (total: number, count: number): string =>
  count === 0 ? '–' : tenths.format(total / count).replace('-', '−')

let answers = 0

// ── the totals ──
/** Answers over which the flights of a second are counted. */
const SPAN = 6
const landings: { readonly at: number; readonly landed: number }[] = []

function showTotals(airports: readonly Seen[]): void {
  const sum = (of: (airport: Seen) => number): number => airports.reduce((all, airport) => all + of(airport), 0)
  const now = { at: performance.now(), landed: sum(airport => airport.landed) }
  if (answers > 0 && landings.push(now) > SPAN) landings.shift() // nobody knows how old the first one is
  const first = landings[0] ?? now
  const seconds = (now.at - first.at) / 1_000
  byId('landed').textContent = whole.format(now.landed)
  byId('rate').textContent = seconds === 0 ? '–' : whole.format(Math.round((now.landed - first.landed) / seconds))
  byId('delay').textContent = `${mean(
    sum(airport => airport.delayTotal),
    now.landed,
  )} min`
  byId('count').textContent = whole.format(airports.length)
}

// ── the table ──
const ROWS = 14
/** Answers after which it is sorted again. */
const SORTED_FOR = 5
let shown: readonly string[] = []

function showBusiest(airports: readonly Seen[]): void {
  if (answers % SORTED_FOR === 0 || shown.length < ROWS) {
    const traffic = ({ departed, landed }: Seen): number => departed + landed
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
      make('td', { text: whole.format(departed), name: 'wide' }),
      make('td', { text: whole.format(landed) }),
      make('td', { text: mean(delayTotal, landed) }),
      make('td', { text: `${node} · ${thread}`, name: 'place' }),
    )
  })
  byId('rows').replaceChildren(...rows)
}

// ── where they run ──
/** ms for which one that has moved stands out. */
const NEW_FOR = 5_000
interface Chip {
  readonly element: HTMLElement
  place: string
  flights: number
  /** Its flights of late, the last ones counting most. */
  heat: number
}
const chips = new Map<string, Chip>()

function showPlaces(airports: readonly Seen[], { nodes }: Cluster): void {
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
      .map(([thread, those]) => {
        const label = make('p', { text: `Thread ${thread} · ${those.length} airports` })
        const row = make('div', { name: 'airports' }, ...those.map(({ code }) => chips.get(code)!.element))
        return make('div', { name: 'thread' }, label, row)
      })
    const none = make('div', { name: 'thread' }, make('p', { text: 'No airports yet' }))
    return make('div', { name: 'node' }, make('h3', { text: name }), ...(threads.length > 0 ? threads : [none]))
  })
  byId('nodes').replaceChildren(...panels)
}

function update({ code, node, thread, departed, landed }: Seen): void {
  const [place, flights] = [`${node} ${thread}`, departed + landed]
  const chip = chips.get(code)
  if (chip === undefined) {
    chips.set(code, { element: make('span', { text: code }), place, flights, heat: 0 })
    return
  }
  if (chip.place !== place) {
    chip.element.className = 'new'
    setTimeout(() => (chip.element.className = ''), NEW_FOR)
  }
  Object.assign(chip, { place, flights, heat: chip.heat * 0.7 + (flights - chip.flights) * 0.3 })
}

// ── the gateway ──
const words = { open: 'Live', waiting: 'Connecting again', refused: 'Load this page again' }
const show = (state: keyof typeof words): void => {
  byId('state').textContent = words[state]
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
/** Airports that have moved since nodes have begun to change. */
let moves = 0
function showMoves(): void {
  const text = moves > 0 ? `${whole.format(moves)} have moved` : 'One moment …'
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
