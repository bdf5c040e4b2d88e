// The demo's HTTP API: the airports by their codes, and the tower, which observes them all. The page's client takes its
// types from here.
import type { Keyed, Ref, System } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import type { airport } from '../airport.ts'
import { moved, type tower } from './tower.ts'

export function open(system: System, airports: Keyed<typeof airport>, towerRef: Ref<typeof tower>) {
  return gateway(
    system,
    {
      airport: door(airports, { reads: ['figures', 'seen'], allow: anyone }),
      tower: door(towerRef, {
        reads: ['airports', 'cluster'],
        calls: ['grow', 'shrink'],
        events: { moved },
        allow: anyone,
      }),
    },
    { base: '/api' },
  )
}
export type Api = ReturnType<typeof open>
