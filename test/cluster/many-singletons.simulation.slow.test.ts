// Each singleton is a group with its own coordinator. The work that they cause at one time must not grow with their number.
import { behavior } from '@troupe/actors'
import { simulateNodes } from '@troupe/actors/testing'
import { singleton } from '@troupe/ring'
import { afterEach, expect, type MockInstance, test, vi } from 'vitest'
import { Directory, Names } from '../../packages/actors/test/fixtures/thread-internals.ts'

const echo = behavior(import.meta, {
  name: 'echo',
  state: () => undefined,
  handlers: { echo: (_ctx, value: number) => value },
  options: { echo: { idempotent: true } },
})
const COORDINATOR = 'shard steward'
const INDEXES = [...Array(500).keys()]
const find = Reflect.get(Names.prototype, 'find')

afterEach(() => void vi.restoreAllMocks())

test('500 singletons open and fail over with few lookups at a time, and few passes over all actors', async () => {
  let [lookups, maxLookups] = [0, 0]
  vi.spyOn(Names.prototype, 'find').mockImplementation(function (this: Names, ...args) {
    maxLookups = Math.max(maxLookups, ++lookups)
    return find.apply(this, args).finally(() => lookups--)
  })
  await simulateNodes(
    1,
    async cluster => {
      const open = (node: string) =>
        Promise.all(INDEXES.map(n => cluster.system(node).spawn(singleton(echo, { name: `echo ${n}` }))))
      await open('a')
      const refs = await open('b')
      const askAll = () => Promise.all(refs.map((ref, n) => ref.with({ deadline: 60_000 }).ask.echo(n)))
      await askAll()
      const passes = vi.spyOn(Directory.prototype, Symbol.iterator as never) as MockInstance
      cluster.kill('a')
      expect(await askAll()).toEqual(INDEXES)
      expect(maxLookups).toBeGreaterThan(0)
      expect(maxLookups).toBeLessThan(INDEXES.length / 2)
      expect(passes.mock.calls.length).toBeLessThan(INDEXES.length / 2)
    },
    { nodes: 2, threads: 0 },
  )
}, 120_000)

test('a call waits for a coordinator that is replaced late, as its group still exists', () =>
  simulateNodes(
    1,
    async cluster => {
      await cluster.system('a').spawn(singleton(echo))
      const b = cluster.system('b')
      const ref = (await b.spawn(singleton(echo))).with({ deadline: 60_000 })
      await ref.ask.echo(1)
      const hidden = vi.spyOn(Names.prototype, 'find').mockImplementation(async function (this: Names, kind, name) {
        if (kind.name !== COORDINATOR) return await find.call(this, kind, name)
        await b.sleep(1)
        return undefined
      })
      cluster.kill('a')
      const [answer] = await Promise.all([ref.ask.echo(2), b.sleep(10_000).then(() => hidden.mockRestore())])
      expect(answer).toBe(2)
    },
    { nodes: 2 },
  ))
