// Changes, creates and forgets orders: node write-orders.ts FILE|URL [indexed]
//
// Invariant: it uses only what the last release has.
import { behavior, createSystem } from '@troupe/actors'
import { forget, persistent, postgres, sqlite } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'

const order = behavior(import.meta, {
  name: 'order',
  state: () => ({ customer: '' }),
  ...(process.argv[3] === 'indexed' && { index: ({ customer }: { customer: string }) => ({ customer }) }),
  handlers: { give: (ctx, customer: string) => void (ctx.state.customer = customer), forget: ctx => forget(ctx) },
})

const location = process.argv[2]!
const store = location.startsWith('postgres') ? postgres(location) : sqlite(location)
const system = await createSystem({ threads: 0, store })
const orders = await system.spawn(sharded(persistent(order), { shards: 1 }))
const patient = { deadline: 60_000 }
for (const key of ['changed', 'created']) await orders.at(key).with(patient).ask.give('bob')
await orders.at('forgotten').with(patient).ask.forget()
await system.close()
