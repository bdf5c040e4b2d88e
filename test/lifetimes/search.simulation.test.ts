// Random programs keep the promises of checks.ts. SEEDS says how many run; main.ts explains single seeds.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { seedsFrom } from '../harness/first-seed.ts'
import { execute } from './execute.ts'
import { generate } from './generate.ts'
import type { Program, Step } from './program.ts'
import { executePipeline } from './pipelines/execute.ts'
import { generatePipeline } from './pipelines/generate.ts'
import { explain, explainPipeline, rulesBrokenIn } from './search.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 300)
/** Programs that have shown faults, one a line. They always run, whatever the generator makes of their seeds today. */
const KNOWN_PROGRAMS = readFileSync(new URL('./known-programs.jsonl', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .map(line => JSON.parse(line) as Program)
/** The seeds of pipelines that have shown faults. */
const KNOWN_PIPELINES = [
  355, // a stage's prefetched values overfill its input when it returns them
  10, // a request reaches a source that loops over its service's input, if its reader has no signal
  882, // a retiring thread that ends during a leave is not lost
  2_188, // a service's next start must not overtake the prefetched values that it has returned
  7, // an upgrade must not cut a stage that runs on another thread than its service
  35,
]

async function expectRulesKept(program: Program): Promise<void> {
  const [rule] = rulesBrokenIn(await execute(program))
  expect(rule && (await explain(program, rule))).toBeUndefined()
}

test.for(KNOWN_PROGRAMS)(
  'the saved test program $seed obeys the rules for stopping and cancelling goroutines',
  program => expectRulesKept(program),
)

test.for([...seedsFrom(1, SEEDS)])(
  'the random program of seed %i obeys the rules for stopping and cancelling goroutines',
  seed => expectRulesKept(generate(seed)),
)

test.for([...new Set([...KNOWN_PIPELINES, ...seedsFrom(1, SEEDS)])])(
  'the random goroutine pipeline of seed %i loses no job or call',
  async seed => {
    const pipeline = generatePipeline(seed)
    const record = await executePipeline(pipeline)
    expect(record.violations, explainPipeline(pipeline, record)).toEqual([])
  },
)

test.for([0, 1])("a leave waits for a goroutine that another node's goroutine has left on thread %i", async thread => {
  const left: Step = { do: 'go', on: ['b', thread], isAwaited: false, body: [{ do: 'sleep', ms: 3_000 }] }
  const body: Step[] = [
    { do: 'at', ms: 0, body: [{ do: 'go', on: ['b', 1], isAwaited: true, body: [left] }] },
    { do: 'at', ms: 500, body: [{ do: 'leave', node: 'b', deadline: 20_000 }] },
  ]
  expect(await execute({ seed: 1, nodes: 2, capacity: 0, body })).toMatchObject({ violations: [], losses: [] })
})

test('a key that its own job wakes after the final stop is not taken for a leaked lock', async () => {
  const job: Step = { do: 'once', body: [{ do: 'io', ms: 100 }] }
  const body: Step[] = [
    { do: 'spawn', actor: 0, hasStopping: false, body: [{ do: 'keep', kind: 'mutex' }, job] },
    { do: 'at', ms: 500, body: [{ do: 'stop', actor: 0 }] },
  ]
  const history = await execute({ seed: 1, nodes: 0, capacity: 0, body })
  expect(history.violations).toEqual([])
  expect(history.statesOf(0)).toHaveLength(3)
})
