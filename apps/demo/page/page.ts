// The script of the demo's page. It draws the map, and then follows the tower and the display through the gateway.
//
// Invariants:
// - The page keeps no state of the cluster but the last answers, so it is right after any reconnection.
// - The page is live only if its feeds are open, and the server says that the cluster answers.
// - The airports are ranked only now and then, because labels and locks that jump with each answer cannot be read.
import type * as Client from '@troupe/actors/client'
import type { Chart } from '../src/serve/chart.ts'
import type { View } from '../src/serve/display.ts'
import type { Api } from '../src/serve/doors.ts'
import type { Status } from '../src/serve/server.ts'
import type { ObservedAirport } from '../src/serve/tower.ts'
import { connectControls, showLog, showRate, showRefusals } from './controls.ts'
import { setText } from './dom.ts'
import { Flights } from './flights.ts'
import { AirportMap } from './map.ts'
import { showBusiest, showCheck, showCounters, showNodes, showRing, showRunways, showTotals } from './panels.ts'

/** The gateway serves its own client, and answers once the cluster is up. */
const CLIENT_URL = '/api/client.js'
const RANK_INTERVAL_MS = 4_000
const STATUS_INTERVAL_MS = 1_000
const STATUS_TIMEOUT_MS = 4_000
const STATES = {
  open: ['Live', ''],
  stalled: ['Stalled', 'The nodes do not answer, so no flight can land. If that lasts, a new cluster starts.'],
  lost: ['Restarting', 'The cluster was lost. A new one is starting, which takes a few seconds.'],
  waiting: ['Not connected', 'The demo does not answer. This page goes on when it runs again.'],
  refused: ['Not connected', 'The demo has changed or ended. Load this page again.'],
} as const

function showState(state: keyof typeof STATES): void {
  if (document.body.dataset['state'] === state) return
  setText('refusal', '')
  document.body.dataset['state'] = state
  setText('state', STATES[state][0])
  setText('notice', STATES[state][1])
}

let ranks = new Map<string, number>()
let rankedAt = -Infinity

/** Returns the airports with the busiest first. */
function ranked(airports: readonly ObservedAirport[]): ObservedAirport[] {
  if (performance.now() - rankedAt > RANK_INTERVAL_MS || ranks.size !== airports.length) {
    ranks = new Map(airports.toSorted((a, b) => b.landed - a.landed).map(({ code }, rank) => [code, rank]))
    rankedAt = performance.now()
  }
  return airports.toSorted((a, b) => ranks.get(a.code)! - ranks.get(b.code)!)
}

/** Shows a cluster, and connects the controls to it. Returns a function that ends its feeds. */
async function follow(
  map: AirportMap,
  flights: Flights,
  state: (state: Client.FeedState) => void,
): Promise<() => void> {
  const { client } = (await import(CLIENT_URL)) as typeof Client
  const { tower, display } = client<Api>('/api', { state, changed: () => state('refused') })
  let airports: readonly ObservedAirport[] = []
  let view: View | undefined

  const showAirports = (answer: readonly ObservedAirport[]): void => {
    airports = ranked(answer)
    map.show(airports)
    showTotals(airports)
    showBusiest(airports)
    if (view !== undefined) showNodes(view, airports)
  }
  const showView = (answer: View): void => {
    if (answer.shards.join() !== view?.shards.join()) showRing(answer.shards)
    view = answer
    showCheck(view.check)
    showNodes(view, airports)
    showRate(view.rate)
    showLog(view.log)
    showCounters(view)
    showRunways(view.runways, airports)
  }
  const drawFlights = (sample: readonly (readonly [string, string])[]): void => {
    for (const [origin, destination] of sample)
      flights.add(origin, destination, airports.find(({ code }) => code === origin)?.node)
  }
  const stops = [
    tower.live('airports', showAirports),
    display.live('view', showView),
    display.on('departed', drawFlights, { missed: () => {} }), // arcs that were missed need not be drawn
    tower.live('refusals', showRefusals),
  ]
  connectControls(
    order => tower.ask[order](),
    perSecond => display.ask.setRate(perSecond),
  )
  return () => stops.forEach(stop => stop())
}

const fetchStatus = (): Promise<Status | undefined> =>
  fetch('status.json', { signal: AbortSignal.timeout(STATUS_TIMEOUT_MS) })
    .then(response => response.json() as Promise<Status>)
    .catch(() => undefined)

/** Polls the server's status, and follows each new cluster. */
async function start(): Promise<never> {
  const chart = (await (await fetch('chart.json')).json()) as Chart
  const [map, flights] = [new AirportMap(chart), new Flights(chart)]
  let status: Status | undefined
  let followed: string | undefined
  let feeds: Client.FeedState | undefined
  let stop: (() => void) | undefined
  const show = (): void => {
    const state = status === undefined ? 'waiting' : status.phase === 'running' ? feeds : status.phase
    if (state !== undefined && state !== 'starting') showState(state)
  }
  for (; ; await new Promise(resolve => setTimeout(resolve, STATUS_INTERVAL_MS))) {
    status = await fetchStatus()
    if (status?.phase === 'running' && status.cluster !== followed) {
      stop?.()
      ;[followed, feeds] = [status.cluster, undefined]
      stop = await follow(map, flights, state => {
        feeds = state
        show()
      })
    }
    show()
  }
}

start().catch(() => showState('refused'))
