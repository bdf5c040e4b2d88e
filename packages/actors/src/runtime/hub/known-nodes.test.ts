// What a node notes of others, and finds again.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { KnownNodes } from './known-nodes.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'troupe-known-'))
})
afterEach(() => rmSync(folder, { recursive: true }))
const known = (cluster = 'troupe'): KnownNodes => new KnownNodes(join(folder, 'data'), 'a', cluster)

test('those that were up are found again, the latest first, and those that have left are not', async () => {
  const nodes = known()
  expect(nodes.addresses).toEqual([])
  for (const name of ['b', 'c', 'd']) nodes.isUp(name, [`unix:/${name}`, `tcp://${name}:4000`])
  nodes.isUp('b', ['unix:/elsewhere'])
  nodes.hasLeft('d')
  await nodes.settled()
  expect(known().addresses).toEqual(['unix:/elsewhere', 'tcp://c:4000', 'unix:/c'])
  expect(known('another').addresses).toEqual([])
  expect(readdirSync(join(folder, 'data'))).toEqual(['known-nodes-a.json'])
})
test('the file can be read by later releases, and by this one with what they add', async () => {
  const nodes = known()
  nodes.isUp('b', ['unix:/b'])
  await nodes.settled()
  const file = join(folder, 'data', 'known-nodes-a.json')
  const stored = JSON.parse(readFileSync(file, 'utf8')) as object
  expect(stored).toEqual({ format: 1, cluster: 'troupe', nodes: { b: ['unix:/b'] } })
  writeFileSync(file, JSON.stringify({ ...stored, more: 1 }))
  expect(known().addresses).toEqual(['unix:/b'])
  for (const other of [
    '',
    '{}',
    'null',
    '{"format":2,"cluster":"troupe","nodes":{}}',
    '{"format":1,"cluster":"a","nodes":{"b":[1]}}',
  ]) {
    writeFileSync(file, other)
    expect(() => known(), other).toThrow(
      /known-nodes-a.json cannot be read by this release of Troupe: remove the file, and give join/,
    )
  }
})
test('a folder that cannot be written to is told of, and nothing else fails', async () => {
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  writeFileSync(join(folder, 'data'), '')
  const nodes = new KnownNodes(join(folder, 'data', 'below'), 'a', 'troupe')
  nodes.isUp('b', ['unix:/b'])
  await nodes.settled()
  expect(warned).toHaveBeenCalledWith(
    expect.stringMatching(/could not store the addresses of the other nodes/),
    'TroupeWarning',
  )
  warned.mockRestore()
})

const roster = { cluster: 'a~1', number: 2, members: ['a~1', 'b~1'], voters: ['a~1'], by: 'a~1' }
const votes = [{ id: 'a~1', roster, accepted: null }]
test.each([
  ['all nodes of the original folder', ['unix:/a'], votes, ['unix:/c', 'unix:/b']],
  ['no node of copied files', ['unix:/a'], [], []],
  ['no node of a cloned disk', ['unix:/original'], votes, []],
  ['the nodes of a 0.6.0 folder that its votes name', undefined, votes, ['unix:/b']],
  ['no node of a copied 0.6.0 folder', undefined, [], []],
])('forgetCopied keeps %s, also at the next start', async (_, self, firstVotes, expected) => {
  const stored = { format: 1, cluster: 'troupe', self, nodes: { b: ['unix:/b'], c: ['unix:/c'] } }
  writeFileSync(join(folder, 'known-nodes-a.json'), JSON.stringify(stored))
  for (const earlier of [firstVotes, votes]) {
    const nodes = new KnownNodes(folder, 'a', 'troupe')
    nodes.forgetCopied(['unix:/a'], earlier)
    await nodes.settled()
    expect(nodes.addresses).toEqual(expected)
  }
})
