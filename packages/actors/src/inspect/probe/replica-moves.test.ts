import { expect, test } from 'vitest'
import { receiver } from '../../hosting/host.ts'
import { declareDataHost } from '../../hosting/nodes/data-hosts.ts'
import { simulateNodes } from '../../testing/index.ts'
import { MOVE_LEASE_MS } from '../actions/follow-move.ts'
import { ReplicaMoves } from './replica-moves.ts'

test('ReplicaMoves joins a running move, and aborts it once nobody renews it', () =>
  simulateNodes(1, async cluster => {
    const signals: AbortSignal[] = []
    declareDataHost({
      name: 'endless',
      stopObstacles: async () => [],
      checkDecommission: async () => 1,
      decommission: (_, _node, { signal }) => new Promise(() => signals.push(signal!)),
    })
    const a = cluster.system('a')
    const moves = new ReplicaMoves(receiver(a).core)
    for (let round = 0; round < 3; round++) {
      moves.start(a, 'b')
      await a.sleep(MOVE_LEASE_MS * 0.9)
    }
    expect(signals.map(({ aborted }) => aborted)).toEqual([false])
    await a.sleep(MOVE_LEASE_MS * 0.2)
    expect(signals[0]!.aborted).toBe(true)
    expect(() => moves.renew('b')).toThrow('interrupted')
  }))
