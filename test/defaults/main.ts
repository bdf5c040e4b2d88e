// `node test/defaults/main.ts 1-500` lists the seeds that break each rule. `main.ts 17 42` shrinks and prints those programs.
import { execute } from './execute.ts'
import { generate } from './generate.ts'
import { shrink } from './shrink.ts'

const seedsByRule = new Map<string, number[]>()
for (const range of process.argv.slice(2)) {
  const [first, last = first] = range.split('-').map(Number) as [number, number?]
  for (let seed = first; seed <= last; seed++) {
    const rules = new Set((await execute(generate(seed))).map(({ rule }) => rule))
    for (const rule of rules) seedsByRule.set(rule, [...(seedsByRule.get(rule) ?? []), seed])
    if (first !== last || rules.size === 0) continue
    const program = await shrink(generate(seed), [...rules][0]!)
    const { actors, steps, ...rest } = program
    for (const part of [rest, ...actors, ...steps, ...(await execute(program))]) console.log(JSON.stringify(part))
  }
}
for (const [rule, seeds] of seedsByRule) console.log(`${rule} (${seeds.length}): ${seeds.slice(0, 20).join(' ')}`)
if (seedsByRule.size === 0) console.log('all seeds pass')
else process.exitCode = 1
