// Wakes more keys than a small heap holds, and prints what has become of them, as JSON:
// `node --max-old-space-size=96 flood-process.ts FOLDER WAY KEYS KB_PER_KEY THREADS`. NaN threads are the default.
import { setTimeout as sleep } from 'node:timers/promises'
import { setEnvironmentData } from 'node:worker_threads'
import { createSystem } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { countKeys, persistent, transaction } from '@troupe/actors/persistent'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { mergingPage, page, trip, visited } from './flood-actors.ts'

const [dataDir, way] = process.argv.slice(2) as [string, string]
const [keys, kb, threads] = process.argv.slice(4).map(Number) as [number, number, number]
const visits = new Int32Array(new SharedArrayBuffer(4_096))
setEnvironmentData('visits', visits)

const failures: Record<string, number> = {}
const fail = (why: string, count = 1): void => void (failures[why] = (failures[why] ?? 0) + count)
// Balancing would take a thread for each core.
const placement = Number.isNaN(threads) ? { balance: 'on' as const } : { threads }
const system = await createSystem({ dataDir, ...placement, askDeadline: 600_000, turnLimit: 600_000 })
system.on('deadLetter', ({ reason, count }) => fail(reason, count))
system.on('fault', ({ error }) => fail(String(error)))
system.on('threadLost', ({ error }) => {
  console.error(`after ${visits[0]} visits: ${String(error)}`)
  process.exit(1)
})

async function callAll(callers: number, call: (key: string) => unknown): Promise<void> {
  let next = 0
  const work = async (): Promise<void> => {
    while (next < keys) await Promise.resolve(call(`${next++}`)).catch(({ code, ran }) => fail(`${code}, ran: ${ran}`))
  }
  await Promise.all(Array.from({ length: callers }, work))
}
const all = (): string[] => Array.from({ length: keys }, (_, n) => `${n}`)
/** Fills the heap with keys that cannot leave. The first one must keep its state, and stored keys must still wake. */
async function fill(group: { at(key: string): { ask: { visit(kb: number): Promise<number> } } }): Promise<void> {
  await callAll(64, key => group.at(key).ask.visit(kb))
  if ((await group.at('0').ask.visit(kb)) !== 2) fail('a state is lost')
  for (const key of all().slice(0, 50)) await pages.at(key).ask.visit(0)
  Atomics.sub(visits, 0, 51)
}

const pages = await system.spawn(sharded(persistent(page)))
const name = 'unstored'
const ways: Record<string, () => unknown> = {
  asks: () => callAll(64, key => pages.at(key).ask.visit(kb)),
  'asks at once': () => callAll(keys, key => pages.at(key).ask.visit(kb)),
  tells: () => all().forEach(key => pages.at(key).tell.visit(kb)),
  'tells that ask': () => all().forEach(key => pages.at(key).tell.askNext(kb)),
  'stored tells': () => pages.at('sender').ask.tellAll(all(), kb),
  reminders() {
    const at = Date.now() + 5_000
    return callAll(256, key => pages.at(key).ask.visitAt(at, kb))
  },
  transactions: () =>
    callAll(64, key => transaction(system, [pages.at(key), pages.at(`with ${key}`)], one => one.ask.visit(kb))),
  async workflows() {
    const trips = await system.spawn(sharded(trip))
    for (const key of all()) trips.at(key).tell.start(kb)
  },
  async doors() {
    const doors = { page: door(pages, { calls: ['post'], allow: anyone }) }
    const api = gateway(system, doors, { limits: { rate: 1_000_000, keys } })
    const site = client<typeof api>((await serve(api, 0)).url)
    await callAll(16, key => site.page.at(key).ask.post(kb))
  },
  async 'an index build'() {
    for (; visits[0]! < keys; await sleep(200))
      visits[0] = (await countKeys(pages, { where: { visits: 1 }, partial: true })).count
  },
  subscriptions: () =>
    callAll(64, async key => {
      const { promise, resolve } = Promise.withResolvers<number>()
      const unsubscribe = visited.on(system, pages.at(key), resolve)
      await pages.at(key).ask.visits()
      await pages.at(key).ask.announce(kb)
      await promise
      unsubscribe()
    }),
  'in memory': async () => fill(await system.spawn(sharded(page, { name }))),
  async 'tells in memory'() {
    const group = await system.spawn(sharded(page, { name }))
    for (const key of all()) group.at(key).tell.visit(kb)
    // Once the heap is full, an ask to a new key is refused. The remaining tells wait.
    const isServed = (key: string): Promise<boolean> =>
      group
        .at(key)
        .ask.visit(1)
        .then(
          () => true,
          () => false,
        )
    for (let n = 0; await isServed(`late ${n}`); n++) await sleep(200)
    if (visits[0]! < keys) failures['waiting'] = keys - visits[0]!
  },
  available: async () => fill(await system.spawn(sharded(available(mergingPage, { durable: false })))),
  replicated: async () =>
    fill(await system.spawn(sharded(replicated(page, { replicas: 1, durable: false }), { name }))),
}

setInterval(() => console.error(`${visits[0]} visits`), 5_000)
await ways[way]!()
while (Object.values(failures).reduce((sum, count) => sum + count, visits[0]!) < keys) await sleep(50)
const peakMb = process.resourceUsage().maxRSS / 1_024
console.log(JSON.stringify({ visits: visits[0], failures, threads: visits.subarray(1).filter(Boolean).length, peakMb }))
process.exit(0)
