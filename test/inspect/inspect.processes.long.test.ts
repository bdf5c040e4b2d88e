// The inspector among real processes: nodes that hang, a lost majority, and a node of the previous release.
import { join } from 'node:path'
import { createSystem } from '@troupe/actors'
import { connect, inspect, type Inspector, markForRecovery } from '@troupe/actors/dashboard'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ProcessCluster, TestProcess } from '../harness/processes.ts'
import { MixedCluster } from '../mixed/cluster.ts'
import { checkOut, missing, PREVIOUS } from '../mixed/releases.ts'

const patient = { timeout: 60_000, interval: 250 }
let nodes: ProcessCluster
beforeEach(() => void (nodes = new ProcessCluster()))
afterEach(() => nodes.end())

async function start(name: string, all: readonly string[]): Promise<{ child: TestProcess; inspector: Inspector }> {
  const node = { name, listen: nodes.address(name), join: all.map(nodes.address), expect: all.length, within: 60_000 }
  const options = JSON.stringify({ threads: 0, dataDir: join(nodes.folder, name), node })
  const child = new TestProcess(new URL('../fixtures/inspected-node.ts', import.meta.url), [options], { quiet: true })
  const url = await nodes.set(name, child).next<string>()
  return { child, inspector: connect({ url }) }
}

test('a node that has lost its majority says so, gets it back by `down`, and its data by `recover`', async () => {
  const names = ['a', 'b', 'c']
  const [{ inspector }, ...others] = (await Promise.all(names.map(name => start(name, names)))) as [Node, Node, Node]
  const take = { target: { actor: 'stock' }, handler: 'take', args: [100] }
  await inspector.act('call', take)
  const lags = async () => (await inspector.view('groups')).groups[0]!.replicas.map(({ lag }) => lag)
  await expect.poll(lags, patient).toEqual([0, 0, 0])
  await expect(inspector.act('recover', { node: 'a' })).rejects.toThrow('stop all other nodes first: b, c still run')
  await expect(markForRecovery({ dataDir: join(nodes.folder, 'a'), node: 'a' })).rejects.toThrow('node a still runs')

  for (const other of others) other.child.signal('SIGSTOP')
  const kinds = async () => (await inspector.view('problems')).problems.map(({ kind }) => kind)
  await expect.poll(kinds, patient).toEqual(['no-majority', 'silent-node', 'silent-node', 'sick-group'])
  expect((await inspector.view('actors')).unanswered.map(({ node }) => node).toSorted()).toEqual(['b', 'c'])
  expect((await inspector.view('actor', take.target)).actor!.state.text).toBe('{ items: 4900 }')

  await expect(inspector.act('recover', { node: 'a' })).rejects.toThrow('declare b, c down first')
  expect((await inspector.act('down', { node: 'b' })).message).toContain('not back while other nodes are silent: c.')
  expect((await inspector.act('down', { node: 'c' })).message).toContain('The majority is back')
  await expect.poll(async () => (await inspector.view('nodes')).majority, patient).toBe(true)

  expect((await inspector.act('recover', { node: 'a' })).message).toContain('Node a has closed')
  await nodes.kill(...names)
  const recovered = await start('a', names)
  expect((await recovered.inspector.act('call', take)).reply.text).toBe('4800')
})

test('nodes that hang and are then killed can be declared down', async () => {
  const names = ['a', 'b', 'c']
  const [{ inspector }, ...others] = (await Promise.all(names.map(name => start(name, names)))) as [Node, Node, Node]
  const states = async () => (await inspector.view('nodes')).nodes.map(({ state }) => state)
  for (const { child } of others) child.signal('SIGSTOP')
  await expect.poll(async () => (await inspector.view('nodes')).majority, patient).toBe(false)
  for (const { child } of others) await child.kill()
  await expect.poll(states, patient).toEqual(['up', 'down', 'down'])
  expect((await inspector.view('problems')).problems[0]!.advice).toContain('start b, c again')
  expect((await inspector.act('down', { node: 'b' })).message).toContain('The majority is back')
})
type Node = Awaited<ReturnType<typeof start>>

test('a node of the previous release is named as such, and is sent nothing that ends its link', async ({ skip }) => {
  const why = await missing()
  if (why !== undefined) skip(why)
  const cluster = new MixedCluster(nodes.folder)
  try {
    const old = await cluster.start('old', await checkOut(join(nodes.folder, 'previous'), PREVIOUS))
    const node = {
      name: 'new',
      cluster: 'mixed',
      listen: nodes.address('new'),
      join: [nodes.address('old')],
      within: 60_000,
    }
    await using system = await createSystem({ threads: 0, node })
    system.on('log', () => {})
    const inspector = await inspect(system, { actions: true })
    for (const view of ['problems', 'nodes', 'actors', 'groups', 'locks', 'runs'] as const)
      expect((await inspector.view(view)).unanswered).toEqual([])
    expect((await inspector.view('nodes')).nodes).toMatchObject([
      { release: 15 },
      { node: 'old', state: 'up', release: 14 },
    ])
    expect(old.stderr).not.toContain('was ended')
  } finally {
    await cluster.end()
  }
})
