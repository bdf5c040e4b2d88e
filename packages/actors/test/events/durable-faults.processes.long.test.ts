// Durable events when something fails: handlers, the NATS server, its settings, a reader that stands still.
import { setTimeout as sleep } from 'node:timers/promises'
import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { createSystem, type System } from '@troupe/actors'
import { nats, type NatsOptions, reader, unhandled } from '@troupe/actors/nats'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { counted, hearing, hearingPassed, listener, resting, teller } from '../fixtures/durable-events.ts'
import { hasNats, JETSTREAM, NatsServer } from '../fixtures/nats-server.ts'
import { Relay } from '../fixtures/relay.ts'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)
const MiB = 2 ** 20

describe.skipIf(!hasNats)('durable events', { timeout: 120_000 }, () => {
  let server: NatsServer
  beforeAll(async () => {
    server = await NatsServer.start(JETSTREAM)
  })
  afterAll(async () => await server?.close())
  const systems: System[] = []
  const others: NatsServer[] = []
  afterEach(async () => {
    await Promise.all(systems.splice(0).map(system => system.close()))
    await Promise.all(others.splice(0).map(other => other.close()))
  })
  const lines: string[] = []
  async function start(cluster: string, options: Partial<NatsOptions> = {}, threads = 1): Promise<System> {
    const over = nats({ servers: server.url, ...options })
    const system = await createSystem({ threads, node: { name: 'a', cluster, over, expect: 1, within: 60_000 } })
    systems.push(system)
    lines.length = 0
    return system.on('log', ({ text }) => lines.push(text)).on('fault', () => {})
  }

  test('that their handler refuses are set aside, and can be queued again', async () => {
    const system = await start('aside')
    const [ear, one] = await Promise.all([system.spawn(hearing, [2, 4]), system.spawn(teller)])
    const behind = await system.spawn(hearingPassed)
    await one.ask.tell(5)
    await expect.poll(() => ear.ask.heard()).toEqual([1, 3, 5])
    expect(lines[0]).toMatch(/hear could not handle event 1\.2, which is put aside: 2 is bad$/)
    const [aside, other] = await Array.fromAsync(unhandled(system, counted))
    expect(aside).toMatchObject({ number: '1.2', error: '2 is bad', data: 2, handler: 'hear' })
    await expect(aside!.retry()).rejects.toThrow("event 1.2 of 'counted' cannot be handled: 2 is bad")
    await ear.ask.mend()
    await aside!.retry()
    await aside!.retry() // it is done
    await other!.discard()
    await other!.retry() // no reader gets it any more
    expect(await ear.ask.heard()).toEqual([1, 3, 5, 2])
    expect(await Array.fromAsync(unhandled(system, counted))).toEqual([])
    await expect.poll(() => behind.ask.heard()).toEqual([1, 3, 5, 2])
  })

  test('of a turn that has failed are void; a reader that begins anew reads them all', async () => {
    const system = await start('anew')
    const [ear, one] = await Promise.all([system.spawn(hearing), system.spawn(teller)])
    await one.ask.tell(3)
    await expect(one.ask.fail()).rejects.toThrow('no')
    await expect.poll(() => ear.ask.heard()).toEqual([1, 2, 3])
    await expect(ear.ask.crash()).rejects.toThrow('crash')
    await one.ask.tell(1) // it has begun anew, too
    await expect.poll(() => ear.ask.heard()).toEqual([1, 2, 3, 1])
  })

  test('wait for a server that is away', async () => {
    const system = await start('away')
    const [ear, one] = await Promise.all([system.spawn(hearing), system.spawn(teller)])
    const patient = one.with({ deadline: 60_000 })
    const told = (async () => {
      for (let i = 0; i < 2_000; i++) await patient.ask.tell(1)
    })()
    for (let kills = 0; kills < 4; kills++) {
      await sleep(100)
      if (kills === 2) {
        server.signal('SIGSTOP')
        await sleep(3_000)
        server.signal('SIGCONT')
        continue
      }
      await server.kill()
      await sleep(200)
      await server.begin()
    }
    await told
    await expect.poll(async () => (await ear.ask.heard()).length).toBe(2_000)
    expect(await ear.ask.heard()).toEqual(upTo(2_000))
  })

  test('go on where somebody has emptied their stream, or deleted it; a new one is read from its first event on', async () => {
    const system = await start('gone')
    const [ear, one] = await Promise.all([system.spawn(hearing), system.spawn(teller)])
    await one.ask.tell(3)
    await expect.poll(() => ear.ask.heard()).toEqual([1, 2, 3])
    const nc = await connect({ servers: server.url })
    const { streams } = await jetstreamManager(nc)
    await streams.purge('troupe+gone+counted')
    await one.ask.tell(1)
    await expect.poll(() => ear.ask.heard()).toEqual([1, 2, 3, 4])
    await streams.delete('troupe+gone+counted')
    await nc.close()
    await one.ask.tell(2)
    await expect.poll(() => ear.ask.heard()).toEqual([1, 2, 3, 4, 5, 6])
  })

  test.each([2, 20])('go on behind those that the server has lost in a power cut: %i new ones', async count => {
    const powered = await NatsServer.start(JETSTREAM)
    others.push(powered)
    const line = await Relay.open(Number(new URL(powered.url).port))
    const system = await start('lost', { servers: powered.url })
    // it cannot reach the server before others have stored something in the place of what was lost
    const far = await start('far', { servers: `nats://127.0.0.1:${line.port}` })
    const [ear, farEar, one] = await Promise.all([
      system.spawn(hearing),
      far.spawn(reader(listener, { hear: counted }, { from: 'lost' })),
      system.spawn(teller),
    ])
    const patient = one.with({ deadline: 60_000 })
    const heard = () => Promise.all([ear.ask.heard(), farEar.ask.heard()])
    const tell = async (times: number): Promise<void> => {
      for (let i = 0; i < times; i++) await patient.ask.tell(1)
    }
    await tell(5)
    await expect.poll(heard, { timeout: 20_000 }).toEqual([upTo(5), upTo(5)])
    await powered.kill()
    powered.save()
    await powered.begin()
    await tell(5)
    await expect.poll(heard, { timeout: 20_000 }).toEqual([upTo(10), upTo(10)])
    line.cut()
    await powered.kill()
    powered.lose()
    await powered.begin()
    await tell(count)
    line.mend()
    await expect.poll(heard, { timeout: 20_000 }).toEqual([upTo(10 + count), upTo(10 + count)])
    expect(lines).toContainEqual(
      expect.stringMatching(/goes on with message 6, though it had read up to 10, which is gone/),
    )
    await line.close()
  })

  test('do not fill the memory of a reader that stands still', async () => {
    const system = await start('slow', {}, 0) // where its memory is counted
    const one = await system.spawn(teller)
    for (let i = 0; i < 200; i++) await one.ask.tellLarge(MiB / 2)
    const before = process.memoryUsage().arrayBuffers
    const still = await system.spawn(resting)
    await expect.poll(() => still.ask.begun()).toBe(true)
    await sleep(1_000)
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(30 * MiB)
    await still.ask.goOn()
    await expect.poll(() => still.ask.count(), { timeout: 60_000 }).toBe(200)
    await expect(one.ask.tellLarge(2 * MiB)).rejects.toThrow(/the NATS server takes \d+ \(max_payload\): emit less/)
  })

  test('need JetStream, and permissions: errors say which', async () => {
    const plain = await NatsServer.start()
    others.push(plain)
    const user = (name: string, more: string): string => `{ user: "${name}", password: "x", permissions: {
      publish: { allow: ["troupe.shop.*.*.a.>"${more}] }, subscribe: { allow: ["troupe.shop.n.a.>", "troupe.shop.hello.>"] } } }`
    const users = [user('none', ''), user('api', ', "$JS.API.>"'), user('all', ', "troupe.shop.e.>", "$JS.API.>"')]
    const guarded = await NatsServer.start(`${JETSTREAM}\nauthorization { users: [${users.join()}] }`)
    others.push(guarded)
    const tell = async (servers: string, name?: string): Promise<unknown> => {
      const credentials = name === undefined ? {} : { credentials: { user: name, password: 'x' } }
      const system = await start('shop', { servers, ...credentials })
      const [one] = await Promise.all([system.spawn(teller), system.spawn(hearing)])
      const told = await one.ask.tell(1).catch((error: Error) => error.message)
      if (name !== 'api' && name !== 'all')
        // these may read
        await expect.poll(() => lines).toContainEqual(expect.stringContaining('reads nothing: '))
      await systems.pop()!.close()
      return told
    }
    expect(await tell(plain.url)).toContain('start it with nats-server --jetstream')
    expect(await tell(guarded.url, 'none')).toContain('add publish: { allow: ["$JS.API.>"] } to the permissions')
    expect(await tell(guarded.url, 'api')).toContain('add publish: { allow: ["troupe.shop.e.>"] } to the permissions')
    expect(await tell(guarded.url, 'all')).toBe(1)
  })
})
