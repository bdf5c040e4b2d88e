// `node test/lifetimes/main.ts 1-500` lists the seeds that break each rule. `main.ts 17 42` explains those seeds, and
// with `--spans` lists what has run. `--json` prints their programs for known-programs.jsonl. `--pipelines` runs pipelines.
import { parseArgs } from 'node:util'
import { execute } from './execute.ts'
import { generate } from './generate.ts'
import { executePipeline } from './pipelines/execute.ts'
import { generatePipeline } from './pipelines/generate.ts'
import { explain, explainPipeline, rulesBrokenIn } from './search.ts'

const options = { spans: { type: 'boolean' }, json: { type: 'boolean' }, pipelines: { type: 'boolean' } } as const
const { values, positionals } = parseArgs({ options, allowPositionals: true })

const seedsByRule = new Map<string, number[]>()
for (const range of positionals) {
  const [first, last = first] = range.split('-').map(Number) as [number, number?]
  for (let seed = first; seed <= last; seed++) {
    if (values.json) console.log(JSON.stringify(generate(seed)))
    const run = await (values.pipelines ? executePipeline(generatePipeline(seed)) : execute(generate(seed)))
    const rules = rulesBrokenIn(run).slice(0, values.pipelines ? undefined : 1)
    for (const rule of rules) seedsByRule.set(rule, [...(seedsByRule.get(rule) ?? []), seed])
    if (first !== last || rules.length === 0) continue
    const text = values.pipelines
      ? explainPipeline(generatePipeline(seed), run)
      : await explain(generate(seed), rules[0]!, values.spans)
    console.log(`${text}\n`)
  }
}
for (const [rule, seeds] of seedsByRule) console.log(`${rule} (${seeds.length}): ${seeds.slice(0, 20).join(' ')}`)
if (seedsByRule.size === 0) console.log('all seeds pass')
else process.exitCode = 1
