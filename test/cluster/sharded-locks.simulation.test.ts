// A sharded lock server on a node that has not seen the loss of its predecessor.
import { simulateNodes } from '@troupe/actors/testing'
import { lockServer } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'

const KEYS = Array.from({ length: 24 }, (_, at) => `k${at}`)
const LEASE_MS = 60_000

test.each(['kill', 'leave'] as const)('nodes that join after a %s wait only for lost leases', how =>
  simulateNodes(1, async cluster => {
    const group = sharded(lockServer, { shards: 8 })
    await cluster.system('a').spawn(group)
    await cluster[how]('c')
    await cluster.system('a').sleep(5_000)
    await cluster.join('d')
    for (const witness of 'ab') await cluster.leave(witness)
    const system = await cluster.join('e')
    const servers = await system.spawn(group)
    await system.sleep(5_000)
    const countGrants = async (name: string): Promise<number> => {
      const outcomes = await Promise.allSettled(KEYS.map(key => servers.at(key).ask.acquire(name, 0, 1_000)))
      return outcomes.filter(({ status }) => status === 'fulfilled').length
    }
    expect(await countGrants('early')).toBe(how === 'kill' ? 0 : KEYS.length)
    await system.sleep(LEASE_MS - 5_000)
    expect(await countGrants('late')).toBe(KEYS.length)
  }),
)
