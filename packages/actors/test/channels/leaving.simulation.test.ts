// Channels in a rolling deployment. The model is a plain queue that no leave touches: each value that was sent is
// received once, in its sender's order, and nobody gets an error. SEEDS in the environment searches further.
import { node } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { Random } from '../../src/testing/simulation/random.ts'
import { holder, type How, type Item, receiveOnce, sendOnce, shelf } from './leaving-actors.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 24)
const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 0)
const seeds = Array.from({ length: SEEDS }, (_, n) => FIRST_SEED + n)
const LONG = { deadline: 600_000 }

/** Collects the warnings and dead letters of each node that it is given. */
function watcher(cluster: SimulatedNodes): { reports: string[]; watch(name: string): void } {
  const reports: string[] = []
  const watch = (name: string): void => {
    cluster.system(name).on('log', ({ text }) => void reports.push(text))
    cluster.system(name).on('deadLetter', ({ to, reason }) => void reports.push(`dead letter: ${to} ${reason}`))
  }
  for (const name of cluster.names) watch(name)
  return { reports, watch }
}

test.each(seeds)('a channel carries all values in order through leaves in a row, seed %i', async seed => {
  const random = new Random(seed)
  const pick = <T>(all: readonly T[]): T => all[random.below(all.length)]!
  const run = async (cluster: SimulatedNodes): Promise<void> => {
    const { reports, watch } = watcher(cluster)
    const a = cluster.system('a')
    const others = ['b', 'c', 'd']
    const spawnHolder = async (on = pick(others)) => (await a.spawn(holder, undefined, { on: node(on) })).with(LONG)
    const maker = await spawnHolder('b')
    const [channel, receipts] = await maker.ask.make(pick([0, 1, 4, 64]))
    const ends = (await a.spawn(shelf, undefined, { on: node(pick(['a', ...others])) })).with(LONG)
    await maker.ask.park(await ends.ask.open())
    const actors = [maker]
    for (let n = 0; n < 3; n++) {
      actors.push(await spawnHolder())
      await maker.ask.pass(actors.at(-1)!)
    }

    let isRolling = true
    const sent: string[] = []
    const withReceipts: string[] = []
    const produce = async (from: number, send: (item: Item, receipt: boolean) => Promise<boolean>): Promise<void> => {
      for (let number = 0; isRolling; number++, await a.sleep(pick([0, 0, 0, 1, 30]))) {
        const hasReceipt = random.below(4) === 0
        if (!(await send({ from, number }, hasReceipt))) continue
        sent.push(`${from}.${number}`)
        if (hasReceipt) withReceipts.push(`${from}.${number}`)
      }
    }
    const consume = async (receive: () => Promise<Item | 'done' | undefined>): Promise<Item[]> => {
      const items: Item[] = []
      for (let got; (got = await receive()) !== 'done'; await a.sleep(pick([0, 0, 0, 1, 30]))) if (got) items.push(got)
      return items
    }
    const how = (): How => pick(['wait', 'select'])
    // The program of node a never moves, so its waits stay at the home while that moves.
    const producers = [
      produce(0, (item, receipt) => sendOnce(channel, receipt ? { ...item, receipts } : item, how())),
      ...[1, 2].map(from => produce(from, (item, receipt) => actors[from - 1]!.ask.send(item, how(), receipt))),
    ]
    const consumers = [
      consume(() => receiveOnce(channel, how())),
      ...actors.slice(2).map(actor => consume(() => actor.ask.receive('select'))),
    ]
    for (let round = 0; round < 4; round++) {
      await a.sleep(random.below(20))
      const joiner = `new${round}`
      await cluster.join(joiner)
      watch(joiner)
      const leaving =
        round === 0 ? [others.shift()!] : others.splice(random.below(2), others.length > 1 ? pick([1, 1, 2]) : 1)
      const results = await Promise.all(leaving.map(name => cluster.leave(name)))
      for (const result of results) expect(result).toEqual({ moved: result.moved, left: [] })
      others.push(joiner)
    }

    await a.sleep(1_000) // until node a has heard of the last joiner
    // This end still names node b, and the node that decodes it may never have known b.
    const late = await spawnHolder(others.at(-1))
    await late.ask.keep(await ends.ask.take(), receipts)
    expect(await late.ask.send({ from: 3, number: 0 }, 'wait', false)).toBe(true)
    sent.push('3.0')
    isRolling = false
    await Promise.all(producers)
    await late.ask.close()
    const received = await Promise.all(consumers)
    expect(
      received
        .flat()
        .map(({ from, number }) => `${from}.${number}`)
        .toSorted(),
    ).toEqual(sent.toSorted())
    for (const items of received) {
      for (const ofSender of Map.groupBy(items, ({ from }) => from).values())
        expect(ofSender).toEqual(ofSender.toSorted((x, y) => x.number - y.number))
    }
    expect((await maker.ask.countReceipts()).toSorted()).toEqual(withReceipts.toSorted())
    await a.sleep(10_000)
    expect(reports).toEqual([])
  }
  await simulateNodes(seed, run, { nodes: 4, threads: seed % 3 })
})

describe.each([0, 1, 2])('with %i threads', threads => {
  const item = (number: number): Item => ({ from: 0, number })
  const inCluster = (run: (cluster: SimulatedNodes) => Promise<void>) => async () => {
    for (let seed = 0; seed < 3; seed++) await simulateNodes(seed, run, { threads })
  }

  test(
    'values and waiting senders keep their order, and the leave does not wait for a reader',
    inCluster(async cluster => {
      const [a, c] = [cluster.system('a'), cluster.system('c')]
      const maker = await a.spawn(holder, undefined, { on: node('b') })
      const [channel] = await maker.ask.make(2)
      const sends = [0, 1, 2, 3, 4].map(async number => {
        await a.sleep(50 * number)
        return number % 2 === 0 ? channel.send(item(number)) : sendOnce(channel, item(number), 'wait')
      })
      await c.sleep(500)
      const began = a.now()
      await cluster.leave('b')
      expect(a.now() - began).toBeLessThan(1_000)
      for (let number = 0; number < 5; number++) expect(await maker.ask.receive('wait')).toEqual(item(number))
      await Promise.all(sends)
    }),
  )

  test(
    'a receiver keeps waiting for a sender that has moved to its node, and has not sent since',
    inCluster(async cluster => {
      const a = cluster.system('a')
      await cluster.leave('c')
      const channel = a.channel<Item>()
      const actor = await a.spawn(holder, undefined, { on: node('b') })
      await actor.ask.keep(channel, a.channel())
      await Promise.all([actor.ask.send(item(0), 'wait', false), channel.receive()])
      const waiting = channel.receive()
      await cluster.leave('b')
      await a.sleep(100)
      await actor.ask.send(item(1), 'wait', false)
      expect(await waiting).toEqual({ value: item(1) })
    }),
  )

  test(
    'a receiver gets the values, and then an error, if the only sender was the program of the leaving node',
    inCluster(async cluster => {
      const b = cluster.system('b')
      const channel = b.channel<Item>({ capacity: 2 })
      const actor = (await cluster.system('a').spawn(holder, undefined, { name: 'reader' })).with(LONG)
      await (await b.lookup(holder, 'reader'))!.ask.keep(channel.receiver as never, undefined as never)
      await channel.send(item(0))
      await cluster.leave('b')
      expect(await actor.ask.receive('wait')).toEqual(item(0))
      await expect(actor.ask.receive('wait')).rejects.toMatchObject({ cause: { code: 'node-lost' } })
    }),
  )

  test(
    'a sender gets an error, but can still close, if the only receiver was the program of the leaving node',
    inCluster(async cluster => {
      const b = cluster.system('b')
      const channel = b.channel<Item>({ capacity: 2 })
      const actor = await cluster.system('a').spawn(holder, undefined, { name: 'writer' })
      await (await b.lookup(holder, 'writer'))!.ask.keep(channel.sender as never, undefined as never)
      const sender = await actor.ask.end()
      await cluster.leave('b')
      await expect(sender.send(item(0))).rejects.toMatchObject({ code: 'node-lost' })
      sender.close()
      expect(sender.closed).toBe(true)
    }),
  )

  test(
    'an actor that has only sent so far can receive the values, after the program that has made the channel has left',
    inCluster(async cluster => {
      const b = cluster.system('b')
      const channel = b.channel<Item>({ capacity: 8 })
      const actor = await cluster.system('a').spawn(holder, undefined, { name: 'queue' })
      await (await b.lookup(holder, 'queue'))!.ask.keep(channel, undefined as never)
      for (const number of [0, 1, 2]) await actor.ask.send(item(number), 'wait', false)
      await channel.receive()
      await cluster.leave('b')
      await actor.ask.send(item(3), 'wait', false)
      for (const number of [1, 2, 3]) expect(await actor.ask.receive('wait')).toEqual(item(number))
    }),
  )

  test(
    'an end that lies in the buffer of another channel works, although no other thread has one left',
    inCluster(async cluster => {
      const a = cluster.system('a')
      const maker = await a.spawn(holder, undefined, { on: node('b', threads) })
      const ends = await a.spawn(shelf, undefined, { on: node('b', threads) })
      await maker.ask.make(1)
      await maker.ask.park(await ends.ask.open())
      const other = await a.spawn(holder, undefined, { on: node('c', 0) })
      await maker.ask.pass(other)
      await Promise.all([maker.move(node('a', 0)), ends.move(node('a', 0))])
      await cluster.leave('b')
      await other.stop()
      await cluster.leave('c')
      await (await ends.ask.take()).send(item(0))
      expect(await maker.ask.receive('wait')).toEqual(item(0))
    }),
  )

  test(
    'the end of a thread that was blocked during the leave works afterwards',
    inCluster(async cluster => {
      const [a, c] = [cluster.system('a'), cluster.system('c')]
      const maker = await a.spawn(holder, undefined, { on: node('b'), name: 'maker' })
      const [channel] = await (await c.lookup(holder, 'maker'))!.ask.make(8)
      await channel.send(item(0))
      await maker.move(node('a'))
      const unblock = cluster.block('c')
      await a.sleep(3_000)
      await cluster.leave('b')
      await a.sleep(8_000)
      unblock()
      await channel.send(item(1))
      await a.sleep(8_000)
      await channel.send(item(2))
      for (let number = 0; number < 3; number++) expect(await maker.ask.receive('wait')).toEqual(item(number))
    }),
  )
})

test('a buffer of several megabytes arrives whole', async () => {
  await simulateNodes(1, async cluster => {
    const maker = await cluster.system('a').spawn(holder, undefined, { on: node('b') })
    const [channel] = await maker.ask.make(8)
    const items = [0, 1, 2, 3, 4].map(number => ({ from: 0, number, bytes: new Uint8Array(600_000).fill(number) }))
    for (const item of items) await channel.send(item)
    await cluster.leave('b')
    for (const { number } of items)
      expect((await channel.receive()).value).toMatchObject({ number, bytes: { 599_999: number } })
  })
})
