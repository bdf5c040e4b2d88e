// Load new code into a running system. Actors of version 1 count votes. While more votes come in, all of them go on as
// version 2. No vote is lost, and existing refs reach the new handlers.
import { createSystem, type RefOf } from '@troupe/actors'
import { tally } from './upgrade/tally-1.ts'
import type { tally as newTally } from './upgrade/tally-2.ts'

const system = await createSystem({ threads: 2 })
const tallies = await Promise.all(Array.from({ length: 100 }, () => system.spawn(tally)))

let sent = 0
let upgraded = false
const voting = (async () => {
  for (; !upgraded; sent++) {
    const ref = tallies[sent % tallies.length]!
    ref.tell.vote(sent % 3 === 0)
    if (sent % 50 === 0) await ref.ask.total()
  }
})()

const { behaviors } = await system.upgrade(new URL('./upgrade/tally-2.ts', import.meta.url))
for (const { name, from, to } of behaviors) console.log(`${name}: version ${from} is version ${to}`)
upgraded = true
await voting

const totals = await Promise.all(tallies.map(ref => ref.ask.total()))
console.log('all votes are there:', totals.reduce((sum, total) => sum + total, 0) === sent)

// the refs still have the type of the first version, so name the second one
const first = tallies[0] as unknown as RefOf<typeof newTally>
first.tell.vote('maybe')
console.log(Object.keys(await first.ask.votes()).join(', '))
await system.close()

/* prints
tally: version 1 is version 2
all votes are there: true
yes, no, maybe
*/
