// What can be reached of the demo from outside: the airports by their codes, and the tower, which sees them all. The
// page's client has its types from here.
import type { Keyed, Ref, System } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import type { airport } from '../airport.ts'
import { moved, type tower } from './tower.ts'

export function open(system: System, airports: Keyed<typeof airport>, sight: Ref<typeof tower>) {
  return gateway(
    system,
    {
      airport: door(airports, { reads: ['figures', 'seen'], allow: anyone }),
      tower: door(sight, {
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
