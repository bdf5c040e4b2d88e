import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { OpeningQueue } from './opening-queue.ts'

test('an opening that reports a stall makes room at once', async () => {
  await simulate(1, async sim => {
    const [queue, start] = [new OpeningQueue(1), sim.now()]
    void queue.run(onStalled => new Promise(() => onStalled()))
    expect(await queue.run(() => Promise.resolve(sim.now() - start))).toBeLessThan(1_000)
  })
})

test('openings start in order, a few at a time; one that fails or hangs makes room', async () => {
  await simulate(1, async sim => {
    const queue = new OpeningQueue()
    const started: PromiseWithResolvers<void>[] = []
    const order: number[] = []
    const open = (n: number): Promise<void> => {
      order.push(n)
      started.push(Promise.withResolvers())
      return started.at(-1)!.promise
    }
    for (let n = 0; n < 100; n++) queue.run(() => open(n)).catch(() => {})
    await sim.sleep(1)
    const atOnce = started.length
    expect(atOnce).toBeLessThan(50)
    started[0]!.resolve()
    started[1]!.reject(new Error('refused'))
    await sim.sleep(1)
    expect(started).toHaveLength(atOnce + 2)
    await sim.sleep(20_000)
    expect(order).toEqual(Array.from({ length: 100 }, (_, n) => n))
  })
})
