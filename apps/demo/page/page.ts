// The script of the demo's page. It draws the map, and then follows the tower and the display through the gateway.
//
// Invariants:
// - The page keeps no state of the cluster but the last answers, so it is right after any reconnection.
// - The airports are ranked only now and then, because labels and locks that jump with each answer cannot be read.
import type * as Client from '@troupe/actors/client'
import type { Chart } from '../src/serve/chart.ts'
import type { View } from '../src/serve/display.ts'
import type { Api } from '../src/serve/doors.ts'
import type { ObservedAirport } from '../src/serve/tower.ts'
import { connectControls, showLog, showRate, showRefusals } from './controls.ts'
import { setText } from './dom.ts'
import { Flights } from './flights.ts'
import { AirportMap } from './map.ts'
import { showBusiest, showCheck, showCounters, showNodes, showRing, showRunways, showTotals } from './panels.ts'

/** The gateway serves its own client, and answers once the cluster is up. */
const CLIENT_URL = '/api/client.js'
const RANK_INTERVAL_MS = 4_000
const STATES = {
  open: ['Live', ''],
  waiting: ['Not connected', 'The demo does not answer. This page goes on when it runs again.'],
  refused: ['Not connected', 'The demo has changed or ended. Load this page again.'],
} as const

function showState(state: keyof typeof STATES): void {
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

async function start(): Promise<void> {
  const chart = (await (await fetch('chart.json')).json()) as Chart
  const [map, flights] = [new AirportMap(chart), new Flights(chart)]
  const { client } = (await import(CLIENT_URL)) as typeof Client
  const { tower, display } = client<Api>('/api', { state: showState, changed: () => showState('refused') })
  let airports: readonly ObservedAirport[] = []
  let view: View | undefined

  tower.live('airports', answer => {
    airports = ranked(answer)
    map.show(airports)
    showTotals(airports)
    showBusiest(airports)
    if (view !== undefined) showNodes(view, airports)
  })
  display.live('view', answer => {
    if (answer.shards.join() !== view?.shards.join()) showRing(answer.shards)
    view = answer
    showCheck(view.check)
    showNodes(view, airports)
    showRate(view.rate)
    showLog(view.log)
    showCounters(view)
    showRunways(view.runways, airports)
  })
  const drawFlights = (sample: readonly (readonly [string, string])[]): void => {
    for (const [origin, destination] of sample)
      flights.add(origin, destination, airports.find(({ code }) => code === origin)?.node)
  }
  display.on('departed', drawFlights, { missed: () => {} }) // arcs that were missed need not be drawn
  tower.live('refusals', showRefusals)
  connectControls(
    order => tower.ask[order](),
    perSecond => display.ask.setRate(perSecond),
  )
}

start().catch(() => showState('refused'))
