// A node warns before it runs out of ids for the threads of other nodes, and frees those of nodes that have ended.
import { expect, onTestFinished, test, vi } from 'vitest'
import { receiver } from '../../src/hosting/host.ts'
import { behavior, createSystem, type Ref } from '../../src/index.ts'
import { packed, unsealed } from '../../src/core/values/sealed.ts'

test(
  'a node that has used nine tenths of its thread ids warns, and then frees those that nothing names',
  { timeout: 120_000 },
  async () => {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
    onTestFinished(() => write.mockRestore())
    await using system = await createSystem({ threads: 1, node: { name: 'a', cluster: `thread-ids-${process.pid}` } })
    const { threadIds } = receiver(system).core
    const { capacity } = receiver(system).core.platform.node!.places
    for (let run = 0; run < capacity * 0.9; run++) threadIds.pin(threadIds.number(`script~${run}/0`))
    const printed = (): string => write.mock.calls.map(([text]) => String(text)).join('')
    await expect.poll(printed, { timeout: 20_000 }).toMatch(/restart it soon.*while a ref/)
    expect(system.health().idsUsed).toBeGreaterThanOrEqual(0.9)
    const pin = threadIds.pin(threadIds.number('script~7/0'))
    await expect.poll(() => system.health().idsUsed, { timeout: 90_000, interval: 500 }).toBeUndefined()
    expect([threadIds.of('script~7'), threadIds.of('script~8')]).toEqual([[pin.thread], []])
  },
)

export const echo = behavior(import.meta, { name: 'echo', state: () => ({}), handlers: { ping: () => 'pong' } })

test('an ask to an actor of a forgotten node fails before its deadline', { timeout: 120_000 }, async () => {
  const cluster = `forgotten-${process.pid}`
  await using server = await createSystem({ threads: 0, node: { name: 'a', cluster } })
  const { core } = receiver(server)
  const script = await createSystem({ threads: 0, node: { name: 'b', cluster, join: ['a'], hosts: false } })
  const { id } = script.nodes()[0]!
  await script.spawn(echo, undefined, { name: 'echo' })
  const bytes = await server.lookup(echo, 'echo').then(ref => packed(core, ref))
  await script.close()
  // The script gets more threads than a node keeps, and the rest makes the rounds urgent.
  for (let thread = 1; thread < 4_000; thread++) core.threadIds.pin(core.threadIds.number(`${id}/${thread}`))
  for (let run = 0; run < 31_000; run++) core.threadIds.pin(core.threadIds.number(`script~${run}/0`))
  await expect.poll(() => core.threadIds.of(id).length, { timeout: 90_000, interval: 500 }).toBe(0)
  const stale = unsealed(core, bytes) as Ref<{ ping(): string }>
  await expect(stale.ask.ping()).rejects.toMatchObject({ code: 'node-lost' })
})
