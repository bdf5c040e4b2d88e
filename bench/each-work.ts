// Runs Troupe's side of some benchmarks once, for test/oracle: node bench/each-work.ts SUBJECT/WORK… Without arguments, it lists them.
// A work checks its own replies, and passes if it yields its figures.
import { globSync } from 'node:fs'
import { kindsOf, OURS, runSubject, type Subject } from './harness/runner.ts'

/** Long enough for queues to fill. It measures nothing. */
const PLAN = { warmup: 10, budget: 100, scale: 0.001 }

const wanted = process.argv.slice(2)
for (const file of globSync('bench/subjects/*.ts').toSorted()) {
  const exported = Object.values((await import(`../${file}`)) as object) as Partial<Subject>[]
  for (const subject of exported.filter((value): value is Subject => value.works !== undefined)) {
    const nameOf = ({ id }: { id: string }): string => `${subject.name}/${id}`
    const all = kindsOf(subject).works.map(work => ({ ...work, contenders: [OURS] }))
    if (wanted.length === 0) for (const work of all) console.log(JSON.stringify([nameOf(work)]))
    const works = all.filter(work => wanted.includes(nameOf(work)))
    if (works.length === 0) continue
    const { failures } = await runSubject({ ...subject, works }, { rounds: 1, plan: PLAN })
    for (const work of works)
      console.log(JSON.stringify([nameOf(work), ...failures.filter(text => text.split(', ').includes(work.id))]))
  }
}
