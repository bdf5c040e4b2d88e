// Seats that are never sold twice: three replicas agree on each booking by Paxos, and go on when their leader is gone.
// The three nodes share this process, to keep the example in one file. Usually each has its own machine and `dataDir`.
import { behavior, createSystem, refusal } from '@troupe/actors'
import { replicated } from '@troupe/paxos'

export const Taken = refusal<{ by: string }>('taken')

// Each replica runs each call, so the handlers are synchronous and deterministic.
export const seats = behavior(import.meta, {
  name: 'seats',
  state: () => new Map<string, string>(),
  handlers: {
    book(ctx, seat: string, guest: string) {
      const by = ctx.state.get(seat)
      if (by !== undefined) throw Taken({ by })
      ctx.state.set(seat, guest)
      return `${guest} has ${seat}`
    },
    sold: ctx => ctx.state.size,
  },
  options: { sold: { readonly: true } },
})

const start = async (name: string) => {
  const node = { name, cluster: `seats-${process.pid}`, join: ['a', 'b', 'c'], within: 60_000 }
  const system = await createSystem({ threads: 0, node })
  for (const event of ['nodeChanged', 'minority'] as const) system.on(event, () => {}) // or Troupe prints them
  return system
}
const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')])

// The first spawn creates the group, and its first node leads. Later spawns find the group.
const group = replicated(seats, { durable: false, nodes: ['c', 'b', 'a'] })
const [atA, atB] = [await a.spawn(group), await b.spawn(group)]
const explain = (error: unknown) => (Taken.is(error) ? `taken by ${error.data.by}` : Promise.reject(error))

console.log(await atA.ask.book('12F', 'Ann'))
console.log(await atB.ask.book('12F', 'Bob').catch(explain))

await c.close() // the other two elect a new leader
const once = atB.with({ idempotencyKey: 'order 7', deadline: 30_000 })
console.log(await once.ask.book('12E', 'Bob'))
console.log(await once.ask.book('12E', 'Bob')) // a retry gets the first reply
console.log(`${await atA.ask.sold()} seats sold`)

await Promise.all([b.close(), a.close()])

/* prints
Ann has 12F
taken by Ann
Bob has 12E
Bob has 12E
2 seats sold
*/
