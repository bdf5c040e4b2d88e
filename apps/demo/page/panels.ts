// The panels around the map: totals, nodes, counters, the ring, the runways and the busiest airports.
//
// Invariant: each function shows what it is given, and asks nobody.
import type { Check } from '../src/serve/checker.ts'
import type { RunwaysView, View } from '../src/serve/display.ts'
import type { ObservedAirport } from '../src/serve/tower.ts'
import { byId, counted, grouped, html, setText, svg } from './dom.ts'
import { paint, tagOf } from './marks.ts'

/** The rate is the mean over this time. */
const RATE_WINDOW_MS = 8_000
const landings: { readonly at: number; readonly landed: number }[] = []

export function showTotals(airports: readonly ObservedAirport[]): void {
  const now = { at: performance.now(), landed: airports.reduce((sum, { landed }) => sum + landed, 0) }
  if (now.landed < (landings.at(-1)?.landed ?? 0)) landings.length = 0 // a new cluster counts from zero
  landings.push(now)
  while (landings.length > 2 && now.at - landings[0]!.at > RATE_WINDOW_MS) landings.shift()
  const seconds = (now.at - landings[0]!.at) / 1_000
  setText('landed', grouped(now.landed))
  setText('per-second', seconds < 3 ? '–' : grouped(Math.round((now.landed - landings[0]!.landed) / seconds)))
}

/** False while the cluster warms up: until then, slow answers are no news. */
const isChecked = (check: Check | null): check is Check => check !== null && check.flights > 0

export function showCheck(check: Check | null): void {
  if (!isChecked(check)) {
    delete byId('check').dataset['result']
    setText('checked', 'Warming up')
    return setText('verdict', '–')
  }
  const { flights, figures, differing } = check
  byId('check').dataset['result'] = differing === 0 ? 'equal' : 'different'
  setText('checked', `Five figures per airport, recounted up to flight ${grouped(flights)}`)
  setText(
    'verdict',
    differing === 0
      ? `All ${grouped(figures)} figures match`
      : `${grouped(differing)} of ${grouped(figures)} figures differ`,
  )
}

export function showNodes({ nodes, cutOff }: View, airports: readonly ObservedAirport[]): void {
  const byNode = Map.groupBy(airports, ({ node }) => node)
  const names = [...new Set([...nodes, ...byNode.keys()])]
  const items = names.map(node => {
    const count = counted(byNode.get(node)?.length ?? 0, 'airport')
    const item = html(
      'li',
      tagOf(node),
      html('span.note', node === cutOff ? 'cut off' : nodes.includes(node) ? count : 'ended'),
    )
    item.dataset['node'] = node
    return item
  })
  const silent = airports.filter(({ isSilent }) => isSilent).length
  const waiting = silent === 0 ? [] : [html('li.note', `${grouped(silent)} hollow marks: no answer yet`)]
  byId('nodes').replaceChildren(...items, ...waiting)
}

export function showCounters({ nodes, cutOff, counters, check }: View): void {
  const rows = nodes.map(node => {
    const cell = (value: number | null | undefined): HTMLElement =>
      value === null && isChecked(check)
        ? html('td.refused', node === cutOff ? 'refused' : 'no answer')
        : html('td', typeof value === 'number' ? grouped(value) : '–')
    const name = html('th', tagOf(node, node === cutOff ? `${node}, cut off` : node))
    return html(
      node === cutOff ? 'tr.cut-off' : 'tr',
      name,
      cell(counters[node]?.replicated),
      cell(counters[node]?.available),
    )
  })
  byId('counters').replaceChildren(...rows)
  setText(
    'counters-note',
    cutOff === null
      ? 'Each node adds to two counters once a second. Cut the network to see how they differ.'
      : 'Alone, the replicated counter refuses. The available one goes on, and merges after the cut.',
  )
}

const RING = { radius: 116, markRadius: 4.2 }

export function showRing(shards: readonly string[]): void {
  const marks = shards.map((node, shard) => {
    const angle = (2 * Math.PI * shard) / shards.length
    const [x, y] = [RING.radius * Math.sin(angle), -RING.radius * Math.cos(angle)]
    const title = svg('title', {}, `Shard ${shard}: ${node}`)
    const mark = svg('path', { class: 'mark', transform: `translate(${x} ${y}) scale(${RING.markRadius})` }, title)
    paint(mark, node)
    return mark
  })
  const shares = [...Map.groupBy(shards, node => node)]
    .toSorted(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }))
    .map(([node, { length }]) => `${node}: ${length}`)
  const lines = shares.length > 5 ? [`on ${shares.length} nodes`] : shares
  const top = -9 * lines.length
  byId('ring').setAttribute('aria-label', `${shards.length} shards. ${shares.join(', ')}`)
  byId('ring').replaceChildren(
    ...marks,
    svg('text', { class: 'total', y: top }, `${shards.length} shards`),
    ...lines.map((line, at) => svg('text', { y: top + 26 + 18 * at }, line)),
  )
}

const RUNWAYS = [0, 1, 2]
const LOCK_ROWS = 5

export function showRunways(runways: RunwaysView | null, busiest: readonly ObservedAirport[]): void {
  if (runways === null) return
  const { replicas, leader, decided, taken, waiters } = runways
  const items = replicas.map(({ node, isAnswering }) => {
    const role = node === leader ? 'leader' : !isAnswering ? 'silent' : leader === null ? 'voting' : 'follower'
    return html(`li.${role}`, tagOf(node), html('span.note', role))
  })
  byId('replicas').replaceChildren(...items)
  const rows = busiest.slice(0, LOCK_ROWS).map(({ code, lastLanding }) => {
    const held = taken[code] ?? 0
    const strips = html('span.runways', ...RUNWAYS.map(runway => html(runway < held ? 'i.held' : 'i')))
    Object.assign(strips, { role: 'img', ariaLabel: `${held} of ${RUNWAYS.length}` })
    const token = lastLanding ? `…${lastLanding.token.slice(-5)}` : '–'
    return html('tr', html('th', code), html('td', strips), html('td', lastLanding?.origin ?? '–'), html('td', token))
  })
  byId('locks').replaceChildren(...rows)
  const held = Object.values(taken).reduce((sum, count) => sum + count, 0)
  setText('decided', `${grouped(decided)} log entries agreed · ${grouped(held)} held · ${grouped(waiters)} waiting`)
}

const AIRPORT_ROWS = 8

export function showBusiest(airports: readonly ObservedAirport[]): void {
  const busiest = airports.toSorted((a, b) => b.landed - a.landed)
  const rows = busiest.slice(0, AIRPORT_ROWS).map(({ code, city, landed, node, thread }) => {
    const name = html('th', code, html('span.note.city', city))
    return html('tr', name, html('td', grouped(landed)), html('td', tagOf(node, `${node} · ${thread}`)))
  })
  byId('rows').replaceChildren(...rows)
}
