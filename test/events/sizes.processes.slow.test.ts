// An event of any size is stored and read, or its call fails with the limit's name.
import { unhandled } from '@troupe/actors/nats'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { hasNats, JETSTREAM } from '../../packages/actors/test/fixtures/nats-server.ts'
import { archiving, author, mergingAuthor, noted } from './actors.ts'
import {
  adminOf,
  expectLine,
  expectNotes,
  newFolder,
  PATIENT,
  startNode,
  startServer,
  STREAM,
  SUBJECTS,
} from './lab.ts'

const inMemory = { replicas: 1, durable: false }

describe.skipIf(!hasNats)('an event above the limit', () => {
  test('fails the call of a plain, a sharded and an available actor', async () => {
    const { system } = await startNode(await startServer(`max_payload: 64KB\n${JETSTREAM}`), { dataDir: newFolder() })
    const hosts = {
      plain: await system.spawn(author),
      sharded: (await system.spawn(sharded(author))).at('k'),
      available: await system.spawn(available(mergingAuthor)),
    }
    for (const [name, host] of Object.entries(hosts)) {
      await expect(host.ask.note('large', 70_000), name).rejects.toThrow(/takes \d+ \(max_payload\)/)
      await host.ask.note(name)
    }
    await expectNotes(await system.spawn(archiving), Object.keys(hosts))
  })

  test('is stored in parts by replicated actors, also between the parts of others', async () => {
    const { system } = await startNode(await startServer(`max_payload: 64KB\n${JETSTREAM}`))
    const keys = await system.spawn(sharded(replicated(author, inMemory)))
    const readers = [await system.spawn(archiving), await system.spawn(replicated(archiving, inMemory))]
    await Promise.all(['a', 'b'].map(key => keys.at(key).ask.note(`${key}0`)))
    await Promise.all(['a', 'b'].map(key => keys.at(key).ask.notes([`${key}1`, `${key}2`], 500_000)))
    await Promise.all(['a', 'b'].map(key => keys.at(key).ask.note(`${key}3`)))
    for (const reader of readers) {
      const byKey = async (): Promise<string[]> =>
        (await reader.ask.notes()).toSorted((one, other) => one[0]!.localeCompare(other[0]!))
      await expect
        .poll(byKey, PATIENT)
        .toEqual(['a', 'b'].flatMap(k => [`${k}0`, `${k}1:500000`, `${k}2:500000`, `${k}3`]))
    }
  })

  test('is judged by max_msg_size, which counts headers, and may change', async () => {
    const server = await startServer()
    const { streams } = await adminOf(server)
    const { system } = await startNode(server)
    const [plain, group] = [await system.spawn(author), await system.spawn(replicated(author, inMemory))]
    const reader = await system.spawn(archiving)
    await plain.ask.note('a', 5_000)
    await streams.update(STREAM, { max_msg_size: 2_000 })
    await expect(plain.ask.note('b', 1_950)).rejects.toThrow(/the stream takes \d+ \(max_msg_size\)/)
    await Promise.all(['c', 'd', 'e'].map(name => group.ask.note(name, name === 'd' ? 1_950 : 1_500)))
    await expectNotes(reader, ['a:5000', 'c:1500', 'd:1950', 'e:1500'])
    await streams.update(STREAM, { max_msg_size: -1 })
    await plain.ask.note('f', 5_000)
  })

  test('is stored in parts behind a batch of many turns, whose headers are long', async () => {
    const server = await startServer()
    const { streams } = await adminOf(server)
    await streams.add({ name: STREAM, subjects: SUBJECTS, max_msg_size: 2_000, max_bytes: 1, discard: 'new' })
    const { system } = await startNode(server)
    const group = await system.spawn(replicated(author, inMemory))
    const names = Array.from({ length: 30 }, (_, i) => `n${i}`)
    for (const name of names) await group.ask.note(name)
    await group.ask.note('large', 5_000)
    await streams.update(STREAM, { max_bytes: -1 })
    await expectNotes(await system.spawn(archiving), [...names, 'large:5000'])
  })

  test('is judged by max_payload as it is after a reload', async () => {
    const server = await startServer()
    const { system } = await startNode(server)
    const [plain, group] = [await system.spawn(author), await system.spawn(replicated(author, inMemory))]
    await plain.ask.note('a', 200_000)
    await server.reload(`max_payload: 64KB\n${JETSTREAM}`)
    await group.ask.note('b', 200_000)
    await expect(plain.ask.note('c', 200_000)).rejects.toThrow('(max_payload)')
    await expectNotes(await system.spawn(archiving), ['a:200000', 'b:200000'])
    await server.reload(`max_payload: 1MB\n${JETSTREAM}`)
    await plain.ask.note('d', 200_000)
  })

  test('waits with its first parts in a stream that is full, and continues behind them', async () => {
    const server = await startServer(`max_payload: 64KB\n${JETSTREAM}`)
    const { streams } = await adminOf(server)
    await streams.add({ name: STREAM, subjects: SUBJECTS, max_msgs: 2, discard: 'new' })
    const { system, log } = await startNode(server)
    const [group, reader] = [await system.spawn(replicated(author, inMemory)), await system.spawn(archiving)]
    await group.ask.note('a', 180_000)
    await expectLine(log, /maximum messages exceeded/)
    await streams.update(STREAM, { max_msgs: 4 })
    await expectNotes(reader, ['a:180000'])
  })
})

describe.skipIf(!hasNats)('a reader', () => {
  test('gets events that exceed its buffer and its mailbox', async () => {
    const { system } = await startNode(await startServer(`max_payload: 32MB\n${JETSTREAM}`))
    const plain = await system.spawn(author)
    for (const [name, bytes] of Object.entries({ a: 3e6, b: 3e6, c: 5e6, d: 0, e: 17e6 }))
      await plain.ask.note(name, bytes)
    await expectNotes(await system.spawn(archiving), ['a:3000000', 'b:3000000', 'c:5000000', 'd', 'e:17000000'])
  })

  test('puts aside an event that is too large to be stored again, and can retry it', async () => {
    const { system } = await startNode(await startServer(`max_payload: 64KB\n${JETSTREAM}`))
    const group = await system.spawn(replicated(author, inMemory))
    const reader = await system.spawn(replicated(archiving, inMemory))
    await group.ask.notes(['a', 'bad', 'c'], 100_000)
    await expectNotes(reader, ['a:100000', 'c:100000'])
    const [aside] = await Array.fromAsync(unhandled(system, noted))
    expect(aside!.data).toBe('bad'.padEnd(100_000, '.'))
    await reader.ask.mend()
    await aside!.retry()
    await expectNotes(reader, ['a:100000', 'c:100000', 'bad:100000'])
  })
})
