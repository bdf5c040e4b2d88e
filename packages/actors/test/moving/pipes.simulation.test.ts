// What an actor has piped on a thread that it has left: it comes once, or the loss of that thread is a fault.
import { after, behavior, node, NodeLost, select, thread, ThreadLost } from '@troupe/actors'
import { simulate, simulateNodes } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

const piper = behavior(import.meta, {
  name: 'piper that moves',
  state: () => ({ heard: [] as string[] }),
  handlers: {
    pipe: (ctx, ms: number, what: string) => ctx.pipe(select({ later: after(ms) }), 'hears', what),
    hears: (ctx, what: string) => void ctx.state.heard.push(what),
    heard: ctx => ctx.state.heard,
  },
  supervision: { onFault: 'resume' },
})

test('between threads', async () => {
  await simulate(
    1,
    async sim => {
      const faults: unknown[] = []
      sim.on('threadLost', () => {}).on('fault', ({ method, error }) => faults.push([method, error]))
      const ref = await sim.spawn(piper, undefined, { on: thread(1) })
      await Promise.all([ref.ask.pipe(100, 'soon'), ref.ask.pipe(900, 'late')])
      await ref.with({ deadline: 100 }).move(thread(2))
      await ref.ask.pipe(900, 'from here')
      await sim.sleep(300)
      expect(await ref.ask.heard()).toEqual(['soon'])
      sim.loseThread(1)
      await sim.sleep(1_000)
      expect(await ref.ask.heard()).toEqual(['soon', 'from here'])
      expect(faults).toEqual([['hears', expect.any(ThreadLost)]])
      expect(String(faults)).toContain("the promise that was piped to 'hears' is lost, as thread 1 has ended")
    },
    { threads: 2 },
  )
})

test.each([0, 10, 40, 60, 100, 400, 3_000])('between nodes, moved %i ms after the loss', async ms => {
  await simulateNodes(1 + ms, async cluster => {
    const a = cluster.system('a')
    const faults: string[] = []
    for (const name of cluster.names)
      cluster.system(name).on('fault', ({ method, error }) => faults.push(`${method}: ${String(error)}`))
    const ref = await a.spawn(piper, undefined, { on: node('b') })
    await ref.ask.pipe(60_000, 'never')
    await ref.move(node('c'))
    await a.sleep(100)
    cluster.kill('b')
    await a.sleep(ms)
    // while nobody has heard of the loss yet, this may be asked of the lost node
    await ref.move(node('a')).catch(async (error: unknown) => {
      if (!(error instanceof NodeLost)) throw error
      await ref.move(node('a'))
    })
    await a.sleep(3_000)
    expect(await ref.ask.heard()).toEqual([])
    expect(faults).toEqual([expect.stringMatching(/^hears: NodeLost: .* is lost, as node b is gone/)])
  })
})
