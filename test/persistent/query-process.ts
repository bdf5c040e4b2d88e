// Counts orders while two threads write them, and prints the distinct answers and the warnings:
// node query-process.ts FILE|URL KEYS
import { createSystem } from '@troupe/actors'
import { countKeys, importActors, persistent, postgres, sqlite } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { order } from './indexed-order.ts'

const [location, keys] = [process.argv[2]!, Number(process.argv[3])]
const store = location.startsWith('postgres') ? postgres(location) : sqlite(location)
const system = await createSystem({ threads: 2, askDeadline: 60_000, store })
const seen = new Set<string>()
system.on('log', ({ level, text }) => level !== 'info' && /index|quer/.test(text) && seen.add(text))
const state = { id: crypto.randomUUID(), total: 70, createdBy: { id: 'import', loadedAt: 0 } }
const actors = Array.from({ length: keys }, (_, at) => ({ key: `k${at}`, state, version: 1, timers: [] }))
await importActors(system, persistent(order), actors)
const orders = await system.spawn(sharded(persistent(order), { shards: 4 }))
await countKeys(orders, { deadline: Infinity })

const progress = { rounds: 0 }
const writers = actors.slice(0, 8).map(async ({ key }) => {
  for (let total = 71; progress.rounds < 20; total++) await orders.at(key).ask.set(total)
})
for (; progress.rounds < 20; progress.rounds++) {
  const answers = {
    main: await countKeys(orders, { where: { tier: 'large' }, partial: true }),
    worker: await orders.at('reader').ask.count(orders),
  }
  for (const [thread, { count, incomplete }] of Object.entries(answers))
    seen.add(`${thread}: ${incomplete ? 'incomplete' : count}`)
}
await Promise.all(writers)
await system.close()
console.log([...seen].join(', '))
