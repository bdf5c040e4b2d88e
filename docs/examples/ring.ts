// A cache over several servers, by consistent hashing. When a server joins, only its share of the keys moves, and the
// ring says which. A ring needs no system: `sharded` uses one in the same way to place actors on nodes.
import { ring } from '@troupe/ring'

const servers = new Map(['a', 'b', 'c', 'd'].map(name => [name, new Set<string>()]))
const keys = Array.from({ length: 10_000 }, (_, n) => `user-${n}`)
const show = () => console.log([...servers].map(([name, held]) => `${name}: ${held.size}`).join(', '))

const three = ring(['a', 'b', 'c'])
for (const key of keys) servers.get(three.owner(key))!.add(key)
show()

// A ring never changes, so the old one can serve reads until the keys have moved.
const four = three.with('d')
const moves = three.plan(four).of(keys)
for (const { key, from, to } of moves) {
  servers.get(from)!.delete(key)
  servers.get(to)!.add(key)
}
show()
console.log(`${moves.length} keys moved, all to ${[...new Set(moves.map(({ to }) => to))].join()}`)

// Keep a copy on the second owner: it is the one that takes over when the first is lost.
const [first, second] = four.owners('user-42', 2)
console.log(`user-42 is on ${first} and ${second}; without ${first}, on ${four.without(first!).owner('user-42')}`)

/* prints
a: 3238, b: 2965, c: 3797, d: 0
a: 2618, b: 2267, c: 2805, d: 2310
2310 keys moved, all to d
user-42 is on a and d; without a, on d
*/
