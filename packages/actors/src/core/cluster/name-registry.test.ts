import { expect, test } from 'vitest'
import type { Address } from '../actors/address.ts'
import { NodeRefused } from '../errors.ts'
import { keyOf } from '../names/name-table.ts'
import { NameRegistry } from './name-registry.ts'
import type { ClusterThread } from './thread.ts'

const OTHER = 4_112

test('a report that a brief move of the registry has split does not make its names free', () => {
  const reminded: number[] = []
  let timer = (): void => {}
  const registry = new NameRegistry({
    nodes: { all: [{ id: 'b~1', state: 'up' }] },
    threadIds: { number: () => OTHER, node: () => 'b~1' },
    peers: { awaitsReplacement: () => false, hasLost: () => false },
    phase: { isStoppingAll: false },
    calls: { send: (thread: number) => reminded.push(thread) },
    later: (_ms: number, run: () => void) => ((timer = run), () => {}),
  } as unknown as ClusterThread)
  const address = { protocol: { name: 'counter' } } as Address
  registry.reset(true)
  registry.claim('one', address, false, OTHER)
  registry.reset(false)
  registry.reset(true)
  registry.reported(OTHER)
  expect(() => registry.find(keyOf('one', address))).toThrow(NodeRefused)

  timer()
  expect(reminded).toEqual([OTHER])
  registry.claim('one', address, false, OTHER)
  registry.reported(OTHER)
  expect([registry.find(keyOf('one', address)), registry.find(keyOf('two', address))]).toEqual([address, undefined])
})
