// The columns of the table: what Troupe does to an actor, by itself or on an order, while nothing crashes.
import { node, thread } from '@troupe/actors'
import { transaction } from '@troupe/actors/persistent'
import { replicas } from '@troupe/paxos'
import { expect } from 'vitest'
import { clock } from './others.ts'
import { type Host, type Props, type RowName, ROWS, type Step } from './rows.ts'
import type { Disturbance, SimulatedStage } from './simulated.ts'

export interface Column extends Disturbance {
  readonly hosts: readonly Host[]
  readonly applies?: (row: RowName) => boolean
  /** The hosts under which work may be cut, with a report. Under the others, all must end as if undisturbed. */
  readonly cutsUnder?: readonly Host[]
}

export const UNRELATED_MODULE = new URL('./unrelated.ts', import.meta.url)
const ALL: Host[] = ['plain', 'checkpoint', 'pool', 'singleton', 'sharded', 'persistent', 'replicated', 'available']
const MOVABLE: Host[] = ['plain', 'checkpoint'] // of a pool, only the router would move
export const KEYED: Host[] = ['sharded', 'persistent', 'available']
/** No actor moves in the middle of a turn, so an order with a shorter deadline fails. */
const endsItsTurn = (row: RowName): boolean => ROWS[row].turn === undefined

type FailingTurn = (stage: SimulatedStage, step: Step, props: Props) => Promise<unknown>
export const byFault: FailingTurn = ({ subject }, step, props) =>
  subject.with({ deadline: 20_000 }).ask.runAndFail(step, props)
export const byTransaction: FailingTurn = ({ system, subject }, step, props) =>
  transaction(system, [subject], async held => {
    await held.ask.run(step, props)
    throw new Error('on purpose')
  })

function rollback(step: Step, fail: FailingTurn): Column {
  const run = (stage: SimulatedStage, props: Props): Promise<unknown> =>
    fail(stage, step, props).catch((error: unknown) => void stage.reports.push(String(error)))
  const applies = (row: RowName): boolean => step === 'none' || ROWS[row][step] !== undefined
  return {
    hosts: ['persistent'],
    cutsUnder: step === 'cancel' ? ['persistent'] : [],
    applies,
    [step === 'begin' ? step : 'act']: run,
  }
}

export const COLUMNS: Record<string, Column> = {
  'move to a thread': {
    hosts: MOVABLE,
    cutsUnder: ['plain'],
    applies: endsItsTurn,
    act: ({ subject }) => subject.move(thread(2)),
  },
  'move to a node': {
    hosts: MOVABLE,
    cutsUnder: ['plain'],
    hasNodes: true,
    applies: endsItsTurn,
    act: ({ subject, away }) => subject.move(node(away)),
  },
  'move with a long deadline': {
    hosts: MOVABLE,
    act: ({ subject }) => subject.with({ deadline: 20_000 }).move(thread(2)),
  },
  'refused move': {
    hosts: ['plain'],
    prepare: ({ subject }) => subject.ask.holdFunction(),
    act: ({ subject }) => expect(subject.move(thread(2))).rejects.toThrow('stays where it is'),
  },
  balance: {
    hosts: ['plain', 'checkpoint', 'pool'], // keys are never balanced
    balance: {
      every: 300,
      policy({ actors }) {
        const chosen = actors.filter(({ movable, actor }) => movable && actor.includes('subject'))
        return { moves: chosen.map(({ actor, thread }) => ({ actor, to: thread === 1 ? 2 : 1 })), memory: undefined }
      },
    },
    async act({ subject }) {
      // A policy sees only busy actors.
      for (let count = 0; count < 20; count++, await clock.sleep(50)) subject.tell.seen()
    },
  },
  idle: { hosts: KEYED, cutsUnder: KEYED, idle: 2_000 },
  'hot upgrade': {
    hosts: ALL,
    upgrades: true,
    act: ({ system, next }) => system.upgrade(next),
  },
  'hot upgrade of another behavior': {
    hosts: ALL,
    act: ({ system }) => system.upgrade(UNRELATED_MODULE, { deadline: 2_000, goroutines: 100 }),
  },
  'a node joins': { hosts: ['singleton', 'sharded', 'persistent'], hasNodes: true, act: stage => stage.join('d', 4) },
  drain: { hosts: ['plain', 'persistent'], hasNodes: true, act: ({ cluster, home }) => cluster.system(home).drain() },
  leave: { hosts: ALL, cutsUnder: ['available'], hasNodes: true, act: stage => stage.leave(stage.home) },
  'leave with a short deadline': {
    hosts: ['plain', 'persistent'],
    cutsUnder: ALL,
    hasNodes: true,
    applies: endsItsTurn,
    act: stage => stage.leave(stage.home, 3_000),
  },
  'deployment and rollback': {
    hosts: ['plain', 'replicated'],
    hasNodes: true,
    async act(stage) {
      await stage.join('d')
      await stage.leave(stage.home)
      await stage.join(stage.home)
      await stage.leave('d')
    },
  },
  'rolling deployment': {
    hosts: ['plain', 'persistent'],
    hasNodes: true,
    upgrades: true,
    prepare: ({ system, next }) => system.upgrade(next),
    act: stage => stage.leave(stage.home),
  },
  'change of leader': {
    hosts: ['replicated'],
    hasNodes: true,
    act: ({ subject, home }) => replicas(subject).remove(home),
  },
  'begun in a failed turn': rollback('begin', byFault),
  'cancelled in a failed turn': rollback('cancel', byFault),
  'another turn fails': rollback('none', byFault),
  'begun in a failed transaction': rollback('begin', byTransaction),
  'cancelled in a failed transaction': rollback('cancel', byTransaction),
  'another transaction fails': rollback('none', byTransaction),
}
