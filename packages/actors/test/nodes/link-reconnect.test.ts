// A node with an empty folder repeats its handshakes when it learns that its cluster was recovered from one disk.
import { expect, test } from 'vitest'
import { SimNet } from './link-simulated.ts'
import { LinkNode, simulated, upTo } from './link-world.ts'

async function pair(seed: number): Promise<{ net: SimNet; a: LinkNode; b: LinkNode; run: () => void }> {
  const net = new SimNet(seed)
  const medium = simulated(seed, net)
  const [a, b] = [new LinkNode(medium, 'a'), new LinkNode(medium, 'b')]
  for (const node of [a, b]) await node.listen(medium)
  const run = (): void => {
    for (const until = net.now + 1_000; net.now < until;) net.step()
  }
  return { net, a, b, run }
}

test('Links.reconnect reports the link as detached on both nodes if both call it at once, and loses no record', async () => {
  const { a, b, run } = await pair(1)
  a.dial(b)
  run()
  a.post(b, 16)
  a.to(b).flush()
  for (const node of [a, b]) node.links.reconnect()
  run()
  expect([a.detached.length, b.detached.length]).toEqual([1, 1])
  b.dial(a)
  run()
  expect(b.got).toEqual([0])
})

test('Links.reconnect leaves no link to a peer that was admitted earlier, at any step of two handshakes', async () => {
  for (const seed of upTo(5)) {
    for (const steps of upTo(20)) {
      for (const name of ['a', 'b'] as const) {
        const { net, run, ...nodes } = await pair(seed)
        const { a, b } = nodes
        const attempts = [a.dial(b), b.dial(a)]
        for (const _ of upTo(steps)) net.step()
        nodes[name].refuses = { reason: 'not-admitted', message: 'it is from before the recovery' }
        nodes[name].links.reconnect()
        run()
        const where = `seed ${seed}, ${name} after ${steps} steps`
        expect([a.hasLinkTo(b), b.hasLinkTo(a)], where).toEqual([false, false])
        expect([a.detached.length, b.detached.length], where).toEqual([a.attached, b.attached])
        for (const { result } of attempts) expect(result, where).toBeDefined()
      }
    }
  }
})
