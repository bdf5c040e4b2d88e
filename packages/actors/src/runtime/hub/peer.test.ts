// What waits for a node until there is a link to it.
import { expect, test } from 'vitest'
import { PeerTables, SentTables } from '../codec/wire-tables.ts'
import { SharedTable } from '../codec/shared-table.ts'
import { ThreadIds } from '../../core/peers/thread-ids.ts'
import type { HubLink } from './hub.ts'
import { HubPeer } from './peer.ts'
import { FRAMES, THREADS } from './records.ts'
import { RemoteThreads } from '../../core/remote-threads.ts'

test('that a thread is gone is said behind what it had sent, and ahead of what others sent later', () => {
  const table = (): SharedTable => SharedTable.create({ entries: 16, units: 1024 })
  const [names, protocols, methods] = [table(), table(), table()]
  const own = {
    places: new ThreadIds({ id: 'a~1', places: RemoteThreads.create(64) }),
    protocols,
    methods,
    lives: () => 2,
  }
  const told = new SentTables(names, protocols, methods)
  const peer = new HubPeer('b~1', new PeerTables(own, 'b~1'), told, new Int32Array(8))
  const send = (number: number): void => {
    const words = new Int32Array([16, number, 0, 0])
    peer.send(new Uint8Array(words.buffer), words, 0, 16)
  }
  peer.tellGone(new Uint8Array([1]))
  send(1)
  send(2)
  peer.tellGone(new Uint8Array([2]))
  send(3)

  const sent: string[] = []
  const link = {
    id: 'b~1',
    peer: { release: 1 },
    full: false,
    pending: 0,
    send: (kind: number, bytes: Uint8Array) => void (kind === THREADS && sent.push(`gone ${bytes[0]}`)),
    join: (kind: number, bytes: Uint8Array, start: number) =>
      void (kind === FRAMES && sent.push(`frame ${bytes[start + 4]}`)),
    flush: () => {},
    reclaim: () => {},
  } satisfies HubLink
  peer.linked(link)
  peer.tellGone(new Uint8Array([3]))
  expect(sent).toEqual(['gone 1', 'frame 1', 'frame 2', 'gone 2', 'frame 3', 'gone 3'])
})
