// Subject "scale": what a node costs on a large store, beside the same node on a store with a tenth of the content.
//
// A ratio near 1 says that keys, reminders and runs at rest cost the node nothing. The memory of PostgreSQL's own
// processes is not counted. One more work wakes far more keys than its heap holds, and one simulates a year.
// The works on three nodes are in ../cluster-scale.

import { join } from 'node:path'
import { clusterWorks } from '../cluster-scale/works.ts'
import { type Plan, scaled } from '../harness/measure.ts'
import { type Goal, OURS, type Prepared, type Subject, type Work } from '../harness/runner.ts'
import { findPostgres, POSTGRES_URL, startPostgres } from '../peers/postgres.ts'
import { folder } from '../peers/processes.ts'
import { type Content, FILLED_STORES, type FilledStore, TOUCH_ONCE } from '../workloads/scale.ts'
import { NO_POSTGRES } from './stores.ts'

const TENTH = 'troupe, a tenth'
const COUNTS = { keys: 1_000_000, runs: 100_000 }
const WHAT = { keys: 'a million keys with reminders', runs: '100,000 sleeping runs' }

function workOf(content: Content, store: 'PostgreSQL' | 'SQLite'): Work {
  const what = `${WHAT[content]}, ${store}`
  const flat = (atLeast: number): Goal[] => [{ kind: 'ratio', against: TENTH, atLeast }]
  return {
    id: `scale-${content}-${store.toLowerCase()}`,
    contenders: [OURS, TENTH],
    figures: [
      { key: 'ms', work: `${what}: to the first reply`, unit: 'ms', better: 'less', goals: flat(0.8) },
      { key: 'memory', work: `${what}: resident memory`, unit: 'MB', better: 'less', goals: flat(0.95) },
      { key: 'cpu', work: `${what}: CPU at rest`, unit: 'ms/s', better: 'less' },
    ],
  }
}

const TOUCHED = 'a million keys touched once in a heap of 256 MB'
const touchOnce: Work = {
  id: TOUCH_ONCE,
  rounds: 1,
  limit: 3_600_000,
  nodeFlags: ['--max-old-space-size=256'],
  contenders: [OURS],
  figures: [
    { key: 'memory', work: `${TOUCHED}: resident memory`, unit: 'MB', better: 'less' },
    {
      key: 'growth',
      work: `${TOUCHED}: last quarter's memory to second's`,
      unit: '%',
      better: 'less',
      goals: [{ kind: 'atMost', value: 110 }],
    },
    { key: 'rate', work: TOUCHED, unit: 'keys/s', better: 'more' },
  ],
}

const YEAR = 'a simulated year of one script a minute'
const atMost = (value: number): Goal[] => [{ kind: 'atMost', value }]
const year: Work = {
  id: 'scale-year',
  rounds: 1,
  limit: 1_800_000,
  contenders: [OURS],
  figures: [
    { key: 'outages', work: `${YEAR}: outages`, unit: '', better: 'less', goals: atMost(0) },
    { key: 'growth', work: `${YEAR}: heap growth after the first week`, unit: 'MB', better: 'less', goals: atMost(2) },
    { key: 'threadIds', work: `${YEAR}: thread ids needed`, unit: '', better: 'less', goals: atMost(512) },
  ],
}

async function prepare(chosen: readonly Work[], plan: Plan): Promise<Prepared> {
  // imported here, as no other subject needs Troupe in the process that starts the trials
  const { postgres, sqlite } = await import('@troupe/actors/persistent')
  const { fill } = await import('../peers/troupe-scale.ts')
  const needsServer = ({ id }: Work): boolean => id.endsWith('postgresql')
  const programs = chosen.some(needsServer) ? findPostgres() : undefined
  const server = programs === undefined ? undefined : await startPostgres(programs)
  const works = chosen.filter(work => server !== undefined || !needsServer(work))
  const stores: FilledStore[] = []
  for (const work of works.filter(one => one.id !== year.id && !clusterWorks.some(({ id }) => id === one.id))) {
    const content = work.id.split('-')[1] as Content
    for (const size of work.contenders.map(name => (name === OURS ? 'full' : 'tenth'))) {
      const name = work.id === TOUCH_ONCE ? 'touched' : `${content}_${size}`
      const store = needsServer(work) ? postgres(server!.url, { schema: name }) : sqlite(join(folder(), name))
      stores.push({
        work: work.id,
        size,
        store,
        content,
        count: scaled(plan, COUNTS[content] / (size === 'full' ? 1 : 10)),
      })
    }
  }
  for (const store of stores) if (store.work !== TOUCH_ONCE) await fill(store)
  return {
    env: { [FILLED_STORES]: JSON.stringify(stores), ...(server && { [POSTGRES_URL]: server.url }) },
    works,
    notes: works.length < chosen.length ? [`${NO_POSTGRES}: its rows are left out`] : [],
    close: () => server?.stop(),
  }
}

export const scale: Subject = {
  name: 'scale',
  prepare,
  works: [
    ...(['keys', 'runs'] as const).flatMap(content => [workOf(content, 'PostgreSQL'), workOf(content, 'SQLite')]),
    touchOnce,
    year,
    ...clusterWorks,
  ],
}
