// One actor has several kinds of work under way, and meets several disturbances that overlap. With long deadlines, all
// must end as if undisturbed. With short ones, a difference must be reported. SEEDS and SEED run more, or others.
import { MoveFailed, node, thread } from '@troupe/actors'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { UNRELATED_MODULE } from './columns.ts'
import './unrelated.ts' // what is loaded changes the course of a seed, so no seed may be the first to load it
import { clock, DUE_MS } from './others.ts'
import { judge } from './play.ts'
import { type Host, ROW_NAMES, ROWS } from './rows.ts'
import { playSimulated, rowsUnder, type SimulatedStage, undisturbed } from './simulated.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 40)
const FIRST_SEED = Number(process.env['SEED'] ?? 1)

type Act = (stage: SimulatedStage, deadline: number) => Promise<unknown>

/** Makes an act that is left out once the actor's first node has begun to leave, and may be ended by that. */
const atHome =
  (act: Act): Act =>
  async (stage, deadline) => {
    try {
      if (stage.systems.has(stage.home)) await act(stage, deadline)
    } catch (error) {
      if (stage.systems.has(stage.home)) throw error
    }
  }
const ACTS: Record<string, Act> = {
  'move to the main thread': ({ subject }, deadline) => subject.with({ deadline }).move(thread(0)),
  'move to a node': ({ subject, away }, deadline) => subject.with({ deadline }).move(node(away)),
  join: stage => stage.join('d', 4),
  'join and leave': (stage, deadline) =>
    stage
      .join('e', 4)
      .then(() => clock.sleep(1_000))
      .then(() => stage.leave('e', deadline)),
  leave: (stage, deadline) => stage.leave(stage.home, deadline),
  drain: atHome(({ cluster, home }, deadline) => cluster.system(home).drain({ deadline })),
  upgrade: atHome(({ cluster, home, module }, deadline) =>
    cluster.system(home).upgrade(module, { deadline, goroutines: 100 }),
  ),
  'upgrade of the other node': ({ system, module }, deadline) => system.upgrade(module, { deadline, goroutines: 100 }),
  'upgrade of another behavior': atHome(({ cluster, home }) => cluster.system(home).upgrade(UNRELATED_MODULE)),
}

const plans = fc.record({
  host: fc.constantFrom<Host>('plain', 'plain', 'pool', 'singleton', 'sharded', 'persistent'),
  rows: fc.shuffledSubarray(
    ROW_NAMES.filter(row => ROWS[row].turn === undefined),
    { minLength: 2, maxLength: 6 },
  ),
  acts: fc.uniqueArray(fc.record({ name: fc.constantFrom(...Object.keys(ACTS)), at: fc.nat(DUE_MS) }), {
    minLength: 2,
    maxLength: 4,
    selector: ({ name }) => name,
  }),
  deadline: fc.constantFrom(3_000, 30_000),
})

test.for(Array.from({ length: SEEDS }, (_, at) => FIRST_SEED + at))('seed %i', async seed => {
  const plan = fc.sample(plans, { seed, numRuns: 1, unbiased: true })[0]!
  const { host, acts, deadline } = plan
  const rows = await rowsUnder(host, plan.rows)
  const disturb = async (stage: SimulatedStage, { name, at }: (typeof acts)[number]): Promise<void> => {
    if (name.startsWith('move') && host !== 'plain') return
    await clock.sleep(at)
    await ACTS[name]!(stage, deadline).catch((error: unknown) => {
      if (!(error instanceof MoveFailed)) throw error
    })
  }
  const act = (stage: SimulatedStage): Promise<unknown> => Promise.all(acts.map(one => disturb(stage, one)))
  const run = await playSimulated(rows, host, { hasNodes: true, act }, seed)
  const expected = await undisturbed(rows, host)
  const story = JSON.stringify({ ...plan, reports: run.reports })
  if (deadline > 2 * DUE_MS) expect(run.outcome, story).toEqual(expected.outcome)
  expect(['same', 'reported'], story).toContain(judge(run, expected))
})
