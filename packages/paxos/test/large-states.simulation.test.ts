// States and logs that are too large for one message, on a network that loses messages and replicas.
import { behavior, createSystem, type System } from '@troupe/actors'
import { seal, unsealReceived } from '@troupe/actors/internal'
import { simulateNodes } from '@troupe/actors/testing'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Piece } from '../src/hosting/driver/pieces.ts'
import { bytesOf, entryBytes, MIB } from '../src/hosting/driver/sizes.ts'
import { decodeRuns } from '../src/hosting/entry-runs.ts'
import { DrivenGroup } from './fixtures/driven-group.ts'
import { archive } from './fixtures/replicated-actors.ts'

const [A, B, C] = ['a!1', 'b!1', 'c!1']
const FILES = 5
const PIECES = FILES + 1

let system: System
beforeAll(async () => void (system = await createSystem({ threads: 0 })))
afterAll(() => system.close())

function groupWithoutC(): DrivenGroup {
  const group = new DrivenGroup(system, 3, { compactAfter: 500 })
  group.start(archive)
  group.open()
  group.kill([C])
  return group
}
/** Starts C again after the others have dropped the entries that it lacks. */
function laggingGroup(): DrivenGroup {
  const group = groupWithoutC()
  for (let i = 0; i < 1_100; i++) group.ask('add')
  group.wait(40_000)
  group.ask('grow', FILES)
  group.wait(1_000)
  group.start(archive, [C])
  return group
}
/** Returns the sender of each piece from now on. `delays` gets the count of pieces, and decides how the last arrives. */
function watchPieces(group: DrivenGroup, delays: (count: number) => number[]): string[] {
  const senders: string[] = []
  group.network = (from, _to, message) =>
    (message as { transfer?: { piece?: Piece } }).transfer?.piece === undefined ? [0.2] : delays(senders.push(from))
  return senders
}

test('a replica catches up from one snapshot, although the log is compacted during the transfer', () => {
  const group = laggingGroup()
  const pieces = watchPieces(group, count => [count === 1 ? 1 : 600 * (count - 1)])
  for (let i = 0; i < 3_000; i++) group.ask('add')
  group.wait(5_000)
  expect(group.stale(C, 'summary')).toEqual({ intact: FILES, count: 4_100 })
  expect(pieces).toHaveLength(PIECES)
  expect(group.logged).toEqual([])
})

test('a lost piece is sent again, and a duplicate is ignored', () => {
  const group = laggingGroup()
  const pieces = watchPieces(group, count => (count === 3 ? [] : [1, 2]))
  group.wait(4_000)
  expect(group.stale(C, 'summary')).toEqual({ intact: FILES, count: 1_100 })
  expect(pieces).toHaveLength(PIECES + 1)
})

test.each([
  ['sender', 'dies', 20_000],
  ['sender', 'restarts', 20_000],
  ['receiver', 'restarts', 3_000],
])('a replica catches up if the %s of its snapshot %s midway', (who, what, withinMs) => {
  const group = laggingGroup()
  const pieces = watchPieces(group, count => (count > 2 && count <= PIECES ? [] : [1]))
  for (let i = 0; i < 100 && pieces.length < PIECES; i++) group.wait(50)
  expect(pieces).toHaveLength(PIECES)
  const victim = who === 'sender' ? pieces[0]! : C
  group.kill([victim])
  if (what === 'restarts') group.start(archive, [victim])
  group.wait(withinMs)
  expect(group.stale(C, 'summary')).toEqual({ intact: FILES, count: 1_100 })
  expect(group.ask('add')).toBe(1_101)
})

test('a diverged replica is repaired with a snapshot in pieces', () => {
  const edition = (step: number) =>
    behavior(import.meta, {
      name: `counter by ${step}`,
      state: () => ({ ballast: new Uint8Array(FILES * MIB), count: 0 }),
      handlers: { add: ctx => (ctx.state.count += step), count: ctx => ctx.state.count },
      options: { count: { readonly: true } },
    })
  const group = new DrivenGroup(system, 3)
  group.start(edition(1), [A, B])
  group.start(edition(2), [C])
  group.open()
  const pieces = watchPieces(group, () => [200])
  group.ask('add')
  group.wait(4_000)
  expect(group.stale(C, 'count')).toBe(1)
  expect(pieces).toHaveLength(PIECES)
})

test.each(['stays', 'dies'])('large entries reach a replica in messages of at most 4 MiB if the leader %s', fate => {
  const group = groupWithoutC()
  for (let i = 0; i < 12; i++) group.ask('add', new Uint8Array(MIB))
  const sizes: number[] = []
  group.network = (_from, _to, sent) => {
    const message = decodeRuns(sent)
    if ('votes' in message) sizes.push(bytesOf(message))
    if ('entries' in message) sizes.push(message.entries.reduce((sum, entry) => sum + entryBytes(entry), 0))
    return [0.2]
  }
  if (fate === 'dies') group.kill([A])
  group.start(archive, [C])
  group.wait(4_000)
  expect(group.stale(C, 'summary')).toEqual({ intact: 0, count: 12 })
  expect(Math.max(...sizes)).toBeLessThanOrEqual(4 * MIB)
})

test('unsealReceived validates bytes before it decodes them', async () => {
  await simulateNodes(1, async cluster => {
    const { bytes } = seal(cluster.system('a'), { list: [1] })
    expect(unsealReceived(cluster.system('b'), bytes)).toEqual({ list: [1] })
    expect(() => unsealReceived(cluster.system('b'), Uint8Array.of(...bytes, 0))).toThrow(/1 bytes more/)
  })
})
