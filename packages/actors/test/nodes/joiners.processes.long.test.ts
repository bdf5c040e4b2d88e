// A node that vanishes while it joins, and leaves no evidence of its end.
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { node } from '@troupe/actors'
import { counter } from '../fixtures/node-actors.ts'
import { NodeProcess, TestCluster } from '../fixtures/node-cluster.ts'

/** Takes over a node's address, and answers no connection, as the network does for a machine that is off. */
async function silence(address: string): Promise<void> {
  const path = address.slice('unix:'.length)
  const sockets: Socket[] = []
  const server = createServer(socket => sockets.push(socket.on('error', () => {})))
  rmSync(path)
  await once(server.listen(path), 'listening')
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
}

test('a joiner that has vanished is reported as down, and later losses become final', { timeout: 90_000 }, async () => {
  const cluster = await TestCluster.start('joiners', ['b', 'c'])
  onTestFinished(() => cluster.end())
  const { a } = cluster
  const states = (): string[] => a.nodes().map(one => `${one.node} ${one.state}`)
  const changes: string[] = []
  a.on('minority', () => {})
  a.on('nodeChanged', ({ node: name, to, why }) => name === 'd' && changes.push(`${to}: ${why}`))
  await a.spawn(counter, 1, { name: 'visits', on: node('c') })

  // Without a majority, nobody is admitted.
  for (const name of ['b', 'c']) cluster.get(name).signal('SIGSTOP')
  await expect.poll(() => a.health().majority, { timeout: 10_000 }).toBe(false)
  const d = new NodeProcess('d', { threads: 0, node: cluster.options('d', [cluster.address('a')]) })
  cluster.processes.push(d)
  await expect.poll(states, { timeout: 30_000 }).toContain('d joining')
  await silence(cluster.address('d'))
  d.signal('SIGKILL')
  await d.ended
  for (const name of ['b', 'c']) cluster.get(name).signal('SIGCONT')
  await expect.poll(() => a.health().majority, { timeout: 10_000 }).toBe(true)

  cluster.get('c').signal('SIGKILL')
  // The name is free once the loss is final.
  await expect.poll(() => a.lookup(counter, 'visits'), { timeout: 30_000 }).toBeUndefined()
  await expect.poll(states, { timeout: 30_000 }).toEqual(['a up', 'b up'])
  expect(changes).toEqual(['joining: it starts', 'down: it never finished joining'])
})
