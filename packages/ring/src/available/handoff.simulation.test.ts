import { Expired } from '@troupe/actors'
import { seal } from '@troupe/actors/internal'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test, vi } from 'vitest'
import { handoffTask, type ShardHandoffWire } from './handoff.ts'

test('a handoff goes on without a node whose host cannot be looked up', () =>
  simulateNodes(1, async cluster => {
    const system = cluster.system('a')
    const seen = new Map([['a.1', [1, 1]]])
    const left = { seen, since: new Map(), gone: new Map(), whole: false, news: [] }
    const handoffs: ShardHandoffWire[] = [{ shard: 0, owners: ['b', 'c'], left }]
    const state = { group: 'posts', from: 'a.1', legacies: seal(system, handoffs) }
    const host: object = { bound: () => host, with: () => host, ask: { inherit: () => Promise.resolve(seen) } }
    vi.spyOn(system, 'lookup')
      .mockRejectedValueOnce(new Expired('no reply'))
      .mockResolvedValueOnce(host as never)
    const ctx = Object.assign(system, { state })
    expect(await handoffTask.handlers.give(ctx as never)).toBe(0)
  }))
