import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'
import { Semaphore } from './semaphore.ts'

test('Semaphore.run starts the next task as soon as one reports a stall', async () => {
  await simulate(1, async sim => {
    const [queue, start] = [new Semaphore(1), sim.now()]
    void queue.run(onStalled => new Promise(() => onStalled()))
    expect(await queue.run(() => Promise.resolve(sim.now() - start))).toBeLessThan(1_000)
  })
})

test('Semaphore.run starts tasks in order, a few at a time; one that fails or hangs makes room', async () => {
  await simulate(1, async sim => {
    const queue = new Semaphore(48)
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
    expect(atOnce).toBe(48)
    started[0]!.resolve()
    started[1]!.reject(new Error('refused'))
    await sim.sleep(1)
    expect(started).toHaveLength(atOnce + 2)
    await sim.sleep(20_000)
    expect(order).toEqual(Array.from({ length: 100 }, (_, n) => n))
  })
})

test('Semaphore.run returns only one permit for a task that stalls and then ends', async () => {
  await simulate(1, async sim => {
    const semaphore = new Semaphore(1)
    await semaphore.run(onStalled => Promise.resolve(onStalled()))
    const permits = [semaphore.request(), semaphore.request()]
    await sim.sleep(1)
    expect(permits.map(permit => semaphore.isGranted(permit))).toEqual([true, false])
  })
})
