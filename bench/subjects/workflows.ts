// Subject "workflows": runs of five steps that do nothing. By refs they stand beside DBOS on the same PostgreSQL, and
// over HTTP beside Restate.
//
// Invariant: every contender stores a step's result before it starts the next step, and the run's before it answers.

import type { Figure, Subject } from '../harness/runner.ts'
import { prepareStores } from './stores.ts'

/** `times`: the goal for runs a second, as a multiple of the peer's. */
function figures(how: string, against: string, times: number): Figure[] {
  return [
    {
      key: 'rate',
      work: `runs of five steps${how}, 64 under way`,
      unit: '/s',
      better: 'more',
      goals: [{ kind: 'ratio', against, atLeast: times }],
    },
    {
      key: 'alone',
      work: `a run of five steps${how}, alone, p50`,
      unit: 'ms',
      better: 'less',
      goals: [{ kind: 'ratio', against, atLeast: 1 / 0.65 }],
    },
  ]
}

export const workflows: Subject = {
  name: 'workflows',
  prepare: prepareStores,
  works: [
    {
      id: 'workflows-refs',
      contenders: ['troupe', 'DBOS', 'troupe, SQLite'],
      figures: figures('', 'DBOS', 8),
    },
    {
      id: 'workflows-http',
      contenders: ['troupe', 'Restate'],
      figures: figures(' over HTTP', 'Restate', 2),
    },
  ],
}
