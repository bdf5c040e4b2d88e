// `node test/lifetimes/main.ts 1-500` lists the seeds that break each rule. `main.ts 17 42` explains those seeds, and
// with `--spans` lists what has run. `--style` chooses one of the styles of program in generate.ts.
import { parseArgs } from 'node:util'
import { execute } from './execute.ts'
import { generate, STYLES } from './generate.ts'
import { explain, rulesBrokenIn } from './search.ts'

const options = { spans: { type: 'boolean' }, style: { type: 'string', default: 'explicit' } } as const
const { values, positionals } = parseArgs({ options, allowPositionals: true })
const style = STYLES.find(one => one === values.style)
if (style === undefined) throw new Error(`--style takes one of ${STYLES.join(', ')}`)

const seedsByRule = new Map<string, number[]>()
for (const range of positionals) {
  const [first, last = first] = range.split('-').map(Number) as [number, number?]
  for (let seed = first; seed <= last; seed++) {
    const program = generate(seed, style)
    const [rule] = rulesBrokenIn(await execute(program))
    if (rule === undefined) continue
    seedsByRule.set(rule, [...(seedsByRule.get(rule) ?? []), seed])
    if (first === last) console.log(`${await explain(program, rule, values.spans)}\n`)
  }
}
for (const [rule, seeds] of seedsByRule) console.log(`${rule} (${seeds.length}): ${seeds.slice(0, 20).join(' ')}`)
if (seedsByRule.size === 0) console.log('all seeds pass')
else process.exitCode = 1
