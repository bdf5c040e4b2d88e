// The demo's HTTP API: the airports by their codes, the tower, which observes them and takes orders, and the display.
// The page's client takes its types from here.
//
// Invariant: the gateway refuses pages of other origins, so no other site can press a button.
import type { Keyed, Ref, System } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import type { durableAirport } from '../durable/airport.ts'
import { departed, type display } from './display.ts'
import { ORDERS } from './orders.ts'
import { moved, type tower } from './tower.ts'

export function open(
  system: System,
  actors: { airports: Keyed<typeof durableAirport>; tower: Ref<typeof tower>; display: Ref<typeof display> },
) {
  return gateway(
    system,
    {
      airport: door(actors.airports, { reads: ['figures', 'seen'], allow: anyone }),
      tower: door(actors.tower, {
        reads: ['airports', 'cluster', 'refusals'],
        calls: ORDERS,
        events: { moved },
        allow: anyone,
      }),
      display: door(actors.display, { reads: ['view'], calls: ['setRate'], events: { departed }, allow: anyone }),
    },
    { base: '/api' },
  )
}
export type Api = ReturnType<typeof open>
