import fc from 'fast-check'
import { expect, test } from 'vitest'
import { RemoteThreads } from './remote-threads.ts'

const CAPACITY = 6
const NODES = ['a~1', 'a~11', 'b~1', 'c~2']
const step = fc.tuple(fc.constantFrom('intern', 'age', 'age'), fc.constantFrom(...NODES), fc.constantFrom(1, 11, 2))

test('two views of a table act as one map, whose entries can be removed after three marks without a use', () => {
  fc.assert(
    fc.property(fc.array(step, { minLength: 100, maxLength: 200 }), steps => {
      const hub = RemoteThreads.create(CAPACITY)
      const other = new RemoteThreads(hub.memory)
      const model = new Map<string, { index: number; marks: number }>()
      for (const [action, node, thread] of steps) {
        const name = `${node}/${thread}`
        const known = model.get(name)
        if (action === 'intern') {
          const taken = new Set(model.values().map(({ index }) => index))
          const index = known?.index ?? Array.from({ length: CAPACITY }).findIndex((_, at) => !taken.has(at))
          expect(other.intern(name)).toBe(index)
          if (index >= 0) model.set(hub.text(index), { index, marks: 0 })
        } else if (known !== undefined) {
          hub.mark(known.index)
          expect(hub.remove(known.index)).toBe(++known.marks === 3)
          if (known.marks === 3 && model.delete(name)) hub.free(known.index)
        }
        expect(other.of(node)).toEqual(
          [...model].flatMap(([key, { index }]) => (key.startsWith(`${node}/`) ? index : [])),
        )
      }
    }),
    { numRuns: 20 },
  )
})
