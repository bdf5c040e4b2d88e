// How long a thread holds back the notices that nodes are down. Order and losses: test/nodes/paths.slow.test.ts.
import { expect, test } from 'vitest'
import { CALL, HEADER_WORDS, headWord } from '../../core/frames/frame.ts'
import { HUB } from '../../core/peers/thread-ids.ts'
import { FIRST_REMOTE_THREAD } from '../../core/platform.ts'
import { callNames } from '../../core/thread/call-table.ts'
import type { Connection } from '../net/transport.ts'
import { PathMemory } from './memory.ts'
import { Paths, type PathsDeps } from './paths.ts'
import { KEY_BYTES } from './stream.ts'

/** The paths of a thread to which one remote thread has connected. Its frames are numbered in word 2. */
async function connected() {
  const delivered: number[] = []
  const socketReads: (() => void)[] = []
  const connection = { write() {} } as unknown as Connection
  let accept: ((connection: Connection) => void) | undefined
  const deps = {
    memory: new PathMemory(PathMemory.create({ rings: 1, ring: 4096, rows: 4 })),
    transport: {
      listen: (onConnection: typeof accept) => Promise.resolve(['here']).finally(() => (accept = onConnection)),
    },
    places: { node: () => 'b' },
    key: () => '00'.repeat(KEY_BYTES),
    now: () => 0,
    after: () => () => {},
    fenced: () => false,
    wake() {},
    afterSockets: (run: () => void) => socketReads.push(run),
    byHub: (_bytes: Uint8Array, words: Int32Array) => delivered.push(words[2]!),
  }
  const paths = new Paths(deps as unknown as PathsDeps)
  await paths.listen(FIRST_REMOTE_THREAD)
  accept!(connection)
  connection.events.data(new Uint8Array(KEY_BYTES))
  function receive(number: number, call: 'nodeDown' | 'node'): void {
    const words = new Int32Array(HEADER_WORDS + 1)
    words.set([words.byteLength, headWord(0, CALL, 0, 0, 0, 0), number, 0, callNames.indexOf(call)])
    words[HEADER_WORDS] = HUB
    paths.receiveFromHub(new Uint8Array(words.buffer), words, 0, words.byteLength)
  }
  /** Returns the numbers of the frames that each poll has delivered. */
  function readSockets(): number[][] {
    socketReads.shift()!()
    const polls: number[][] = []
    for (let more = true; more; polls.push(delivered.splice(0))) more = paths.poll()
    return polls
  }
  return { receive, readSockets, socketReads }
}

test('a notice waits for a reading of the sockets that began after it arrived', async () => {
  const { receive, readSockets, socketReads } = await connected()
  receive(0, 'nodeDown')
  receive(1, 'node')
  receive(2, 'nodeDown')
  expect(readSockets()).toEqual([[0, 1]])
  receive(3, 'nodeDown')
  expect(readSockets()).toEqual([[2]])
  expect(readSockets()).toEqual([[3]])
  expect(socketReads).toEqual([])
})

// A new node gets one for each former node of the cluster to which its actors still refer.
test('a thousand notices share one reading of the sockets, and the connections are polled between them', async () => {
  const { receive, readSockets, socketReads } = await connected()
  const numbers = Array.from({ length: 1_000 }, (_, number) => number)
  for (const number of numbers) receive(number, 'nodeDown')
  expect([...readSockets(), ...readSockets()]).toEqual(numbers.map(number => [number]))
  expect(socketReads).toEqual([])
})
