// A node that is killed, and started again in the same way by whoever looks after it; and one that is declared down
// before it was a member, and comes again by itself.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { createSystem, type System, type SystemOptions } from '@troupe/actors'
import { NodeProcess, TestCluster } from '../fixtures/node-cluster.ts'
import { Wire } from '../fixtures/wire.ts'

let cluster: TestCluster
let system: System | undefined
afterEach(async () => {
  await system?.close()
  system = undefined
  await cluster.end()
})
/** The first node, which is told to join nobody. */
async function founder(options: SystemOptions): Promise<NodeProcess> {
  const made = new NodeProcess('first', { threads: 0, node: cluster.options('first', []), ...options })
  cluster.set('first', made)
  await made.heard('ready')
  return made
}
async function second(first = cluster.address('first')): Promise<System> {
  const node = cluster.options('second', [first])
  return (system = await createSystem({ threads: 0, node }))
}
const names = (of: System): string[] => of.nodes().map(({ node, state }) => `${node} ${state}`)

test('the first node joins those whom it knew, where it has a dataDir', async () => {
  cluster = new TestCluster('restarts')
  const dataDir = join(cluster.folder, 'data')
  await founder({ dataDir })
  const other = await second()
  const known = (): string => readFileSync(join(dataDir, 'known-nodes-first.json'), 'utf8')
  await expect.poll(known).toContain(cluster.address('second'))
  cluster.get('first').signal('SIGKILL')
  await expect.poll(() => names(other)).toEqual(['second up'])
  await founder({ dataDir })
  expect(names(other)).toEqual(['second up', 'first up'])
})
test('without one it hears whom it should have joined', async () => {
  cluster = new TestCluster('restarts')
  await founder({})
  const other = await second()
  cluster.get('first').signal('SIGKILL')
  await expect.poll(() => names(other)).toEqual(['second up'])
  const again = await founder({})
  const { why } = await again.heard('expelled')
  expect(why).toMatch(/can be joined at \['unix:.*second.sock'\]\)?; this node started without join/)
})
test('it hears so later if a connection is lost with the first word of it', async () => {
  cluster = new TestCluster('restarts')
  const wire = new Wire(cluster.address('wire'), cluster.address('first'))
  onTestFinished(() => wire.close())
  await founder({})
  const other = await second(wire.address)
  cluster.get('first').signal('SIGKILL')
  await expect.poll(() => names(other)).toEqual(['second up'])
  wire.loseAt('the larger one goes on')
  const again = await founder({})
  const { why } = await again.heard('expelled')
  expect(why).toMatch(/^first~\w+ was declared down: .*the larger one goes on.*; this node started without join/)
})

test('a node that was declared down before it was a member comes back as a new one', async () => {
  cluster = new TestCluster('restarts')
  const wires = new Map(
    ['a', 'b', 'c', 'd'].map(name => [name, new Wire(cluster.address(`${name}-wire`), cluster.address(name))]),
  )
  const node = (name: string, join: string[]): NonNullable<SystemOptions['node']> => ({
    ...cluster.options(name, join),
    advertise: wires.get(name)!.address,
  })
  const a = await createSystem({ threads: 0, node: node('a', []) })
  const seen: string[] = []
  const becomes = (wanted: string): Promise<void> =>
    new Promise(done => {
      a.on('nodeChanged', ({ node: name, to }) => {
        if (`${name} ${to}` === wanted) done()
      })
    })
  a.on('nodeChanged', event => {
    if (event.node === 'c' && event.to !== 'joining') seen.push(event.to)
  })
  try {
    const others = await Promise.all(
      ['b', 'd'].map(name => cluster.add(name, { threads: 0, node: node(name, [cluster.address('a')]) })),
    )
    // two of three have stopped: nobody can be admitted
    const [minority, joining, down] = [
      new Promise(done => a.on('minority', done)),
      becomes('c joining'),
      becomes('c down'),
    ]
    for (const other of others) other.signal('SIGSTOP')
    await minority
    for (const name of ['b', 'd']) wires.get(name)!.hold({ all: false })
    const made = createSystem({ threads: 0, node: node('c', [wires.get('a')!.address]) })
    await joining
    // c hears nothing of what the others decide now
    for (const name of ['a', 'c']) wires.get(name)!.hold({ all: true })
    for (const other of others) other.signal('SIGCONT')
    await down
    for (const wire of wires.values()) wire.lose()
    system = await made
    expect(seen).toEqual(['up', 'suspect', 'down', 'up'])
  } finally {
    for (const wire of wires.values()) wire.close()
    await a.close()
  }
})
