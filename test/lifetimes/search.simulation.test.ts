// Random programs keep the promises of checks.ts. SEEDS says how many run; main.ts explains single seeds.
import { describe, expect, test } from 'vitest'
import { seedsFrom } from '../harness/first-seed.ts'
import { execute } from './execute.ts'
import { generate } from './generate.ts'
import type { Step } from './program.ts'
import { executePipeline } from './pipelines/execute.ts'
import { generatePipeline } from './pipelines/generate.ts'
import { explain, explainPipeline, rulesBrokenIn } from './search.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 300)
/** Seeds that have shown faults. They always run. */
const KNOWN_SEEDS = {
  named: [
    95, // a cancelled handler must stop waiting on a channel
    229, // one caller's abort must not restart an actor whose turns share an ask
    298, // a sleeping goroutine must not delay a leave
    386, // the cleanup of a stopped goroutine must work
    391, // a node that no longer uses a channel must not fail it by leaving
    477, // a stopped goroutine must cancel the handler that it awaits
    553, // a finished job of `started` must not run again
    624, // a restarted actor must not fail on its own earlier lock
    29_502_018, // an unnamed job whose child ends after a leave's waiting time must not run again
    22_077_340, // the ask of a goroutine that was stopped during a failed goAll is cleanup
    130,
    150,
    232,
    379,
    462,
    925,
    972,
    1_645,
    2_214,
    4_354,
    4_753,
  ],
  explicit: [48, 89, 137, 969, 2_989, 4_782, 13_943_358, 24_555_221, 26_803_166, 26_803_174, 16_825_114],
  pipelines: [
    355, // a stage's prefetched values overfill its input when it returns them
    10, // a request reaches a source that loops over its service's input, if its reader has no signal
    882, // a retiring thread that ends during a leave is not lost
    2_188, // a service's next start must not overtake the prefetched values that it has returned
    7, // an upgrade must not cut a stage that runs on another thread than its service
    35,
  ],
}

describe.for(['named', 'explicit'] as const)('in the %s style', style => {
  const seeds = new Set([...KNOWN_SEEDS[style], ...seedsFrom(1, SEEDS)])

  test.for([...seeds])('the program of seed %i keeps the rules of lifetimes', async seed => {
    const program = generate(seed, style)
    const [rule] = rulesBrokenIn(await execute(program))
    expect(rule && (await explain(program, rule))).toBeUndefined()
  })
})

test.for([...new Set([...KNOWN_SEEDS.pipelines, ...seedsFrom(1, SEEDS)])])(
  'the pipeline of seed %i loses no job or call',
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
  const history = await execute({ seed: 1, nodes: 0, capacity: 0, isExplicit: true, body })
  expect(history.violations).toEqual([])
  expect(history.statesOf(0)).toHaveLength(3)
})
