// One actor has several kinds of work under way, and meets several disturbances that overlap. With long deadlines, all
// must end as if undisturbed. With short ones, a difference must be reported. SEEDS and SEED run more, or others.
import { MoveFailed, node, thread } from '@troupe/actors'
import { replicas } from '@troupe/paxos'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { byFault, byTransaction, KEYED, UNRELATED_MODULE } from './columns.ts'
import './unrelated.ts' // what is loaded changes the course of a seed, so no seed may be the first to load it
import { clock, DUE_MS } from './others.ts'
import { judge, type Run } from './play.ts'
import { type Host, type Props, ROW_NAMES, type RowName, ROWS } from './rows.ts'
import { playSimulated, rowsUnder, type SimulatedStage, undisturbed } from './simulated.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 40)
const FIRST_SEED = Number(process.env['SEED'] ?? 1)

type Act = (stage: SimulatedStage, deadline: number, props: Props) => Promise<unknown>

/** Makes an act that is left out once the actor's first node has begun to leave, and may be ended by that. */
const atHome =
  (act: Act): Act =>
  async (stage, deadline, props) => {
    try {
      if (stage.systems.has(stage.home)) await act(stage, deadline, props)
    } catch (error) {
      if (stage.systems.has(stage.home)) throw error
    }
  }
const MOVES: Record<string, Act> = {
  'move to the main thread': ({ subject }, deadline) => subject.with({ deadline }).move(thread(0)),
  'move to a node': ({ subject, away }, deadline) => subject.with({ deadline }).move(node(away)),
}
/** Each begins the first row's work a second time, or calls it off, and then fails. */
const ROLLBACKS = Object.fromEntries(
  Object.entries({ turn: byFault, transaction: byTransaction }).flatMap(([name, fail]) =>
    (['begin', 'cancel'] as const).map((step): [string, Act] => [
      `${step} in a failed ${name}`,
      // A second child cannot have the first one's name, and no rollback brings back a stopped child.
      (stage, _deadline, props) =>
        fail(stage, props.row === 'named child with state' ? 'none' : step, props).catch((error: unknown) => {
          // A transaction refuses a deferred reply, which rolls it back too.
          if (!/on purpose|do not work in a transaction/.test(String(error))) throw error
        }),
    ]),
  ),
)
const ACTS_OF_HOSTS: Partial<Record<Host, Record<string, Act>>> = {
  plain: MOVES,
  persistent: ROLLBACKS,
  replicated: { 'change of leader': atHome(({ subject, home }) => replicas(subject).remove(home)) },
}
const ACTS: Record<string, Act> = {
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

const HOSTS: Host[] = ['plain', 'pool', 'singleton', 'sharded', 'persistent', 'persistent', 'replicated', 'available']
/** What may end with the actor of a key, with a report: when it is idle, or when an available copy's node leaves or drains. */
const STANDING_ROWS: RowName[] = [
  'every',
  'watch',
  'subscription',
  'child with a timer',
  'named child with state',
  'call back to ctx.sender',
]

const plansOf = (actNames: string[]) =>
  fc.record({
    rows: fc.shuffledSubarray(
      ROW_NAMES.filter(row => ROWS[row].turn === undefined),
      { minLength: 2, maxLength: 6 },
    ),
    acts: fc.uniqueArray(fc.record({ name: fc.constantFrom(...actNames), at: fc.nat(DUE_MS) }), {
      minLength: 2,
      maxLength: 4,
      selector: ({ name }) => name,
    }),
    deadline: fc.constantFrom(3_000, 30_000),
    idle: fc.constantFrom(500, 2_000, 3_600_000, 3_600_000),
  })

test('after a drain, a follower hears the new copy of an available key, and a lost subscription is reported', async () => {
  const rows: RowName[] = ['followed by an actor', 'subscription']
  const act = ({ cluster, home }: SimulatedStage): Promise<unknown> => cluster.system(home).drain()
  const { outcome, reports } = await playSimulated(rows, 'available', { hasNodes: true, act })
  expect(outcome[rows[0]!]).toEqual((await undisturbed(rows, 'available')).outcome[rows[0]!])
  expect(reports).toEqual([expect.stringContaining('has lost its subscription')])
})

test.for(Array.from({ length: SEEDS }, (_, at) => FIRST_SEED + at))('seed %i', async seed => {
  const host = HOSTS[seed % HOSTS.length]!
  const known = { ...ACTS, ...ACTS_OF_HOSTS[host] }
  const plan = fc.sample(plansOf(Object.keys(known)), { seed, numRuns: 1, unbiased: true })[0]!
  const { acts, deadline, idle } = plan
  const rows = await rowsUnder(host, [...new Set([...plan.rows, 'nothing' as const])])
  const disturb = async (stage: SimulatedStage, props: Props, { name, at }: (typeof acts)[number]): Promise<void> => {
    await clock.sleep(at)
    await known[name]!(stage, deadline, props).catch((error: unknown) => {
      if (!(error instanceof MoveFailed))
        throw new Error(`${name}: ${String(error)} ${JSON.stringify({ host, ...plan, rows })}`, { cause: error })
    })
  }
  const act = (stage: SimulatedStage, props: Props): Promise<unknown> =>
    Promise.all(acts.map(one => disturb(stage, props, one)))
  const run = await playSimulated(rows, host, { hasNodes: true, idle, act }, seed)
  const expected = await undisturbed(rows, host)
  const story = JSON.stringify({ host, ...plan, rows, reports: run.reports })
  const mayEnd =
    (KEYED.includes(host) && idle < DUE_MS) ||
    (host === 'available' && acts.some(({ name }) => /leave$|^drain$/.test(name)))
  const promised = ({ outcome }: Run): object =>
    Object.fromEntries(
      Object.entries(outcome).filter(([name]) => !mayEnd || !STANDING_ROWS.includes(name.split(':')[0] as RowName)),
    )
  if (deadline > 2 * DUE_MS) expect(promised(run), story).toEqual(promised(expected))
  if (run.reports.length === 0) expect(run.outcome, story).toEqual(expected.outcome)
  expect(['same', 'reported'], story).toContain(judge(run, expected))
})
