// Searches seeds for the classic programs, and prints the story of the first failure of each:
// `node test/disturbed/search.ts [FIRST-LAST] [threads|nodes] [NAME…]`.
import { CLASSICS } from './classics/all.ts'
import { PLACES, play } from './play.ts'

const args = process.argv.slice(2)
const [first = 0, last = first] = (args.find(arg => /^\d/.test(arg)) ?? '0-99').split('-').map(Number)
const chosen = <T extends string>(all: readonly T[]): readonly T[] =>
  all.some(one => args.includes(one)) ? all.filter(one => args.includes(one)) : all

for (const name of chosen(Object.keys(CLASSICS))) {
  for (const place of chosen(PLACES)) {
    const failures = new Map<number, string>()
    for (let seed = first; seed <= last; seed++)
      await play(place, seed, CLASSICS[name]!).catch((error: Error) => failures.set(seed, error.message))
    console.log(`${name} on ${place}: ${failures.size} failed`, [...failures.keys()].slice(0, 12).join(' '))
    if (failures.size === 0) continue
    console.log(`${failures.values().next().value}\n`)
    process.exitCode = 1
  }
}
