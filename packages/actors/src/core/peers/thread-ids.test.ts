// Numbers for threads of other nodes, of which a process has only so many.
import { expect, test } from 'vitest'
import { InvalidCall } from '../errors.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { ThreadIds } from './thread-ids.ts'
import { RemoteThreads } from '../remote-threads.ts'

test('a node that has no numbers left says so, and knows those that it has met', () => {
  const places = new ThreadIds({ id: 'a~1', places: RemoteThreads.create(3) })
  const met = ['b~1/0', 'c~1/0', 'b~1/2'].map(text => places.number(text))
  expect(met).toEqual([0, 1, 2].map(at => FIRST_REMOTE_THREAD + at))
  expect([places.of('b~1'), places.of('c~1'), places.of('d~1')]).toEqual([[met[0], met[2]], [met[1]], []])
  expect(() => places.number('d~1/0')).toThrow(InvalidCall)
  expect(() => places.number('d~1/0')).toThrow(/restart it/)
  expect([places.number('b~1/0'), places.number('a~1/7')]).toEqual([met[0], 7])
})
