import { expect, test } from 'vitest'
import { ThreadIds } from '../../core/peers/thread-ids.ts'
import { LossAckProxy } from './loss-ack-proxy.ts'
import { RemoteThreads } from '../../core/remote-threads.ts'

/** Thread 1 computes, thread 0 takes all that comes. */
function make(): { deputy: LossAckProxy; said: unknown[]; pass: (ms: number) => void; places: ThreadIds } {
  const places = new ThreadIds({ id: 'a~1', places: RemoteThreads.create(64) })
  const said: unknown[] = []
  let time = 0
  const deputy = new LossAckProxy(
    {
      places,
      lanes: { lives: 2, gone: () => false, unread: thread => (thread === 1 ? 7 : undefined) },
      now: () => time,
      came: () => false,
      say: (as, operation, args) => said.push([as, operation, (args as unknown[])[0]]),
    },
    100,
  )
  const pass = (ms: number): void => {
    time += ms
    deputy.poll()
  }
  return { deputy, said, pass, places }
}

test('it says for a thread that computes that a node is known to be down, once', () => {
  const { deputy, said, pass } = make()
  deputy.nodeDown('b~1')
  pass(50)
  expect(said).toEqual([])
  pass(50)
  pass(50)
  expect(said).toEqual([[1, 'downHeard', 'b~1']])
  expect(deputy.isWaiting).toBe(false)
})
test('a thread that may have an actor of that node speaks for itself', () => {
  const { deputy, said, pass, places } = make()
  deputy.offered(places.number('b~1/1'), places.number('c~1/0'))
  for (const id of ['b~1', 'c~1']) deputy.nodeDown(id)
  pass(1_000)
  expect(said).toEqual([])
})
