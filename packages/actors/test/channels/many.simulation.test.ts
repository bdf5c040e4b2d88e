// Many channels through the end of the node that has their homes. CHANNELS in the environment sets their number.
import { goroutine, node } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Channels } from '../../src/core/channels/channels.ts'
import { codeOf } from './node-ends-actors.ts'

const COUNT = Number(process.env['CHANNELS'] ?? 200)

export const createAll = goroutine(import.meta, 'many.createAll', async ctx =>
  Array.from({ length: COUNT }, () => ctx.channel<number>({ capacity: 1 })),
)

test.each(['kill', 'leave', 'close'] as const)('a %s does not search all waits for each channel', async how => {
  const searches = vi.spyOn(Channels.prototype, 'waits', 'get')
  onTestFinished(() => searches.mockRestore())
  await simulateNodes(1, async cluster => {
    const a = cluster.system('a')
    for (const name of cluster.names) cluster.system(name).on('nodeChanged', () => {})
    const channels = await a.go(createAll(), { on: node('b') }).done
    const received = channels.map(channel => channel.receive().then(({ value }) => value, codeOf))
    await a.sleep(1_000)
    await (how === 'close' ? cluster.system('b').close() : cluster[how]('b'))
    await cluster.join('b')
    await Promise.allSettled(channels.map(channel => channel.send(1)))
    expect(new Set(await Promise.all(received))).toEqual(new Set([how === 'kill' ? 'node-lost' : 1]))
    expect(searches.mock.calls.length).toBeLessThan(20)
  })
})
