// Random programs without options do what their model does. SEEDS says how many run; main.ts explains single seeds.
import { expect, test } from 'vitest'
import { seedsFrom } from '../harness/first-seed.ts'
import { execute } from './execute.ts'
import { generate } from './generate.ts'
import { ActorModel } from './model.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 300)
/** Seeds that have shown faults. They always run. */
const KNOWN_SEEDS = [
  10, // a close drops waiting tells
  13, // an error resets its actor
  14, // a move doubles the interval and the subscription of `started`
  400, // a stop overtakes what a parent that has just moved tells its child
]

test.for([...new Set([...KNOWN_SEEDS, ...seedsFrom(1, SEEDS)])])(
  'the random program of seed %i loses no message and no state',
  async seed => expect(await execute(generate(seed))).toEqual([]),
)

test.for([
  { ids: [1], counts: [1], rule: 'a message is lost' },
  { ids: [1, 1, 2], counts: [1, 2, 3], rule: 'a message runs twice' },
  { ids: [2, 1], counts: [1, 2], rule: 'messages change their order' },
  { ids: [1, 2], counts: [1, 1], rule: 'a state is lost' },
])('the reference model that checks random actor programs detects that $rule', ({ ids, counts, rule }) => {
  const model = new ActorModel({ name: 'actor', host: 'plain', hasStartedHook: false })
  model.start(0)
  for (const id of [1, 2]) model.call(id, { do: 'count' }, 0)
  model.end(0)
  const journal = ids.map((id, index) => ({ actor: 'actor', kind: 'call' as const, id, count: counts[index]! }))
  expect(model.compare(journal)).toMatchObject([{ rule }])
})
