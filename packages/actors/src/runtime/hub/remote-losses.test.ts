// A local thread that starts later gets the notices about remote threads that it has missed, and no others.
import { expect, test } from 'vitest'
import { RemoteLosses } from './remote-losses.ts'

test('each thread gets each notice once, while its node is up', () => {
  const lanes = { lives: 2 }
  const told: string[] = []
  const tell = (thread: number, operation: string, args: unknown): void =>
    void told.push(`${thread}: ${operation} ${String(args)}`)
  const losses = new RemoteLosses({ tell, tellAll: () => {} }, lanes)
  losses.ended('b', 4100, false, 4101)
  losses.ended('c', 4200, false, undefined)
  losses.forget('c')
  lanes.lives = 3
  losses.ended('b', 4101, true, undefined)
  losses.catchUp(2)
  expect(told).toEqual(['2: farLost 4100,false', '2: farHeir 4100,4101'])
})
