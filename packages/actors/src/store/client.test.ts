// Before a node uses its store, it compares it with those of the other nodes.
import { expect, test } from 'vitest'
import { realPlatform } from '../../test/store/client.ts'
import { type ClientThread, StoreClient } from './client.ts'
import { MemoryStore } from './memory.ts'

const { info } = new MemoryStore()
const SAME = { ...info, isInUse: true }
const OTHER = { id: 'other', location: 'elsewhere', isInUse: true }
const SILENT = new Promise(() => {})

/** A client on a node whose peers give these answers. */
function clientAmong(answers: unknown[]): StoreClient {
  const thread: ClientThread = {
    phase: { isStoppingAll: false },
    platform: { ...realPlatform, now: Date.now, node: { id: 'self~1' } },
    nodes: { areKnown: true, others: answers.map((_, at) => ({ id: `${at}~1`, release: 9 })) },
    threadIds: { number: name => Number.parseInt(name, 10) },
    calls: { ask: async at => answers[at] },
    later: (ms, run) => realPlatform.setTimer(ms, run),
    noted: promise => promise,
  }
  return new StoreClient(thread, { ...realPlatform, lanes: 1, call: async () => ({ info, isInUse: false }) } as never)
}

test('a node with a store of its own is refused, and told where the other one is', async () => {
  await expect(clientAmong([OTHER]).ready()).rejects.toThrow('node 0 has another one at elsewhere')
})

test('one node that uses the store decides, so a silent one delays nothing', async () => {
  expect(await clientAmong([SILENT, undefined, SAME]).ready()).toEqual(info)
})

test('a sweep that is scheduled runs, and an idle client closes at once', async () => {
  const client = clientAmong([])
  await new Promise<void>(resolve => client.scheduleSweep(0, resolve))
  expect(await client.close(Infinity)).toBe(0)
  await expect(client.counts()).rejects.toThrow('closed')
})
