// One set of scenarios for `select` and for waits that are given up: on one thread, across threads and across nodes.
import { node } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { acrossNodes, everywhere, type Ground, inSimulations } from './everywhere.ts'
import { BACKLOG, choices, fill, givingUp, quitting, shortTimeouts, unserved } from './programs/fairness.ts'

function scenarios({ run }: Ground): void {
  test.each([10, 400])('ready cases are chosen equally often, with %i selects on each channel', uses =>
    run(choices, [400, uses], ({ idle, ...ready }) => {
      expect(idle).toBe(0)
      // 5.2 standard deviations
      for (const count of Object.values(ready)) expect(Math.abs(count - 100), JSON.stringify(ready)).toBeLessThan(45)
    }),
  )
  test.each(['close', 'send', 'buffer', 'poll'] as const)('workers with a backlog see a shared quit channel: %s', how =>
    run(quitting, [how], jobs => expect(Math.max(...jobs)).toBeLessThan(BACKLOG / 2)),
  )
  test.each([0, 2])('waits that are given up lose and repeat no value, at capacity %i', capacity =>
    run(givingUp, [30, capacity], values => expect(values).toEqual(Array.from({ length: 30 }, (_, n) => n))),
  )
  test('a wait ends by its deadline or its signal', () =>
    run(unserved, [], codes =>
      expect(codes).toEqual(['expired', 'aborted', 'invalid-call'].flatMap(code => [code, code])),
    ))
}
everywhere(scenarios)
acrossNodes(scenarios)

for (const ground of [inSimulations, acrossNodes]) {
  ground(({ run }) => {
    test('a ready channel wins against a short timeout', () => run(shortTimeouts, [10], wins => expect(wins).toBe(10)))
  })
}

test('tryReceive on a channel of another node does not throw between blocking receives, or after the last value', () =>
  simulateNodes(
    1,
    async cluster => {
      const system = cluster.system('a')
      const channel = await system.go(fill(3, 3), { on: node('b') }).done
      for (const value of [0, 1, 2]) {
        expect(channel.tryReceive() ?? (await channel.receive())).toEqual({ value })
        await system.sleep(100)
      }
      for (let tries = 0; tries < 5; tries++, await system.sleep(100)) expect(channel.tryReceive()).toBeUndefined()
    },
    { nodes: 2 },
  ))

test('a tryReceive loop throws if the next value is on another node, but not if it only waits for the close', () =>
  simulateNodes(
    1,
    async cluster => {
      const system = cluster.system('a')
      const poll = async (count: number): Promise<void> => {
        const channel = await system.go(fill(count, 1), { on: node('b') }).done
        for (let tries = 0; channel.tryReceive() === undefined; tries++) {
          if (tries === 5) channel.close()
          await system.sleep(100)
        }
      }
      await poll(0)
      await expect(poll(1)).rejects.toThrow(/cannot reach the next value, which is on another node/)
    },
    { nodes: 2 },
  ))
