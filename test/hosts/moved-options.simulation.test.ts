// Actors of one behavior may differ in the options of their wrappers and hosts. Each keeps its own wherever it runs.
//
// The name of a wrapped behavior does not include its options, so nothing may be resolved by that name alone.
import { behavior, node, thread, wrapper } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulateNodes } from '@troupe/actors/testing'
import { replicas, replicated } from '@troupe/paxos'
import { sharded, singleton } from '@troupe/ring'
import { expect, test } from 'vitest'

const note = behavior(import.meta, {
  name: 'note',
  state: (text: string) => ({ text }),
  handlers: {
    read: ctx => ctx.state.text,
    write: (ctx, text: string) => void (ctx.state.text = text),
    fail() {
      throw new Error('restart')
    },
  },
  supervision: { onFault: 'restart' },
})
/** Puts its option before each reply. A restart makes its state from the option again. */
const labelled = wrapper(import.meta, {
  name: 'labelled',
  state: (label: string) => ({ label }),
  around: async (ctx, call, next) => `${ctx.state.label} ${String(await next(call))}`,
})
const NAMES = ['red', 'green', 'blue']
const KEYS = Array.from({ length: 12 }, (_, at) => `k${at}`)

test.each([
  ['thread', thread(2)],
  ['node', node('b', 1)],
])('wrapped actors keep the options of each layer on another %s', async (_, target) => {
  await simulateNodes(
    1,
    async cluster => {
      const a = cluster.system('a')
      a.on('fault', () => {})
      const spawn = (name: string) =>
        a.spawn(labelled(labelled(note, `light ${name}`), name), 'note', { on: thread(1) })
      const refs = await Promise.all(NAMES.map(spawn))
      await Promise.all(refs.map(ref => ref.move(target)))
      await Promise.allSettled(refs.map(ref => ref.ask.fail()))
      expect(await Promise.all(refs.map(ref => ref.ask.read()))).toEqual(
        NAMES.map(name => `${name} light ${name} note`),
      )
    },
    { nodes: 2, threads: 2 },
  )
})

test('sharded groups of one behavior keep their init when a node leaves', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const open = (on: string) =>
        Promise.all(NAMES.map(name => cluster.system(on).spawn(sharded(note, { name, init: name, shards: 4 }))))
      await open('a')
      const groups = await open('b')
      await cluster.leave('a')
      for (const [at, group] of groups.entries())
        expect(await Promise.all(KEYS.map(key => group.at(key).ask.read()))).toEqual(KEYS.map(() => NAMES[at]))
    },
    { nodes: 2 },
  )
})

test.each([
  ['persistent', persistent(note)],
  ['replicated', replicated(note, { replicas: 1, nodes: ['b'], durable: false })],
])('sharded groups of one %s behavior keep their keys apart when a node leaves', async (kind, stored) => {
  await simulateNodes(
    1,
    async cluster => {
      const open = (on: string) =>
        Promise.all(NAMES.map(name => cluster.system(on).spawn(sharded(stored, { name, init: '', shards: 4 }))))
      await open('a')
      const groups = await open('b')
      await cluster.leave('a')
      for (const [at, group] of groups.entries()) for (const key of KEYS) await group.at(key).ask.write(NAMES[at]!)
      if (kind === 'persistent') await cluster.restart()
      for (const [at, group] of (await open('b')).entries())
        expect(await Promise.all(KEYS.map(key => group.at(key).ask.read()))).toEqual(KEYS.map(() => NAMES[at]))
    },
    { nodes: 2 },
  )
})

test('singletons of one behavior start again with their own init after their node has left', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const open = (on: string) =>
        Promise.all(NAMES.map(name => cluster.system(on).spawn(singleton(note, { name, init: name }))))
      await open('a')
      await cluster.join('b')
      const refs = await open('b')
      await cluster.leave('a')
      await Promise.all(refs.map(ref => ref.stop()))
      expect(await Promise.all(refs.map(ref => ref.ask.read()))).toEqual(NAMES)
    },
    { nodes: 1 },
  )
})

test('replicated actors of one behavior report their own replicas after the node of their supervisors has left', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const options = { replicas: 1, nodes: ['b'], durable: false }
      const open = (on: string) =>
        Promise.all(NAMES.map(name => cluster.system(on).spawn(replicated(note, { ...options, name }), name)))
      await open('a')
      const refs = await open('b')
      const voters = () => Promise.all(refs.map(async ref => (await replicas(ref).inspect()).voters))
      const before = await voters()
      await cluster.leave('a')
      expect(await voters()).toEqual(before)
    },
    { nodes: 2 },
  )
})

test('a change of replicas acts on the key that it names after the node of its supervisor has left', async () => {
  await simulateNodes(
    1,
    async cluster => {
      const group = sharded(replicated(note, { replicas: 1, nodes: ['b'], durable: false }), { init: '', shards: 4 })
      const b = await cluster.system('b').spawn(group)
      for (const key of KEYS) await b.at(key).ask.write(key)
      await cluster.leave('a')
      await cluster.join('c')
      const nodesOf = async (key: string) => (await replicas(b.at(key)).inspect()).replicas.map(replica => replica.node)
      for (const key of KEYS) {
        expect(await nodesOf(key), key).toEqual(['b'])
        await replicas(b.at(key)).add('c')
        expect(await b.at(key).ask.read()).toBe(key)
      }
    },
    { nodes: 2 },
  )
})
