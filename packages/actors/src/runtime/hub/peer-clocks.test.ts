import { expect, test } from 'vitest'
import type { MemberStatus } from '../membership/events.ts'
import type { HeartbeatWire } from '../membership/messages.ts'
import { Clock } from '../lanes/clock.ts'
import { PeerClocks } from './peer-clocks.ts'

const HOUR_MS = 3_600_000

function warningsWith(skews: Record<string, number>): string[] {
  const [clock, warnings] = [new Clock(), [] as string[]]
  const clocks = new PeerClocks(clock, text => warnings.push(text))
  const members = Object.entries(skews).map(([name, skew]) => {
    const time = Date.now() + skew
    clocks.receive(name, { cluster: 'c', heard: clock.now(), machineTime: time, usedTime: time } as HeartbeatWire)
    return { id: name, name, state: 'up' } as MemberStatus
  })
  clocks.vote(members)
  clocks.vote(members)
  return warnings
}

test('two clocks that no majority decides between are both named, once', () => {
  expect(warningsWith({ b: HOUR_MS })).toEqual([
    expect.stringMatching(/node b is 3\d+ s ahead of the clock of this node/),
  ])
  expect(warningsWith({ b: HOUR_MS, c: 0 })).toEqual([])
})
