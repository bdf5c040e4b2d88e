// What becomes of each role of an actor when its thread is emptied (emptying.ts), and of each kind of work under way
// when its actor or its node goes. docs/actors/moving.md shows users the second table.
import { traitsOf } from '../behaviors/traits.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { Cell } from '../turns/cell.ts'
import type { WorkKind } from '../turns/work/under-way.ts'
import { threadOf } from './thread.ts'

/** A `service` is pinned to its node. So is a `pinned host`, which also holds the data of its `pinned key`s. */
type Role = 'actor' | 'goroutine' | 'pinned host' | 'pinned key' | 'service' | 'proxy'
/** `jobs` is the stage of a graceful shutdown before any actor stops. `retire` is the last stage of a leave. */
export type Operation = 'drain' | 'leave' | 'upgrade' | 'in place' | 'jobs' | 'retire'
/** `wait`: the actor stays, but its work may be awaited. `stay`: the operation never looks at it again. */
export type Action = 'wait' | 'move' | 'hand over' | 'ask to end' | 'stop' | 'stay'

// oxfmt-ignore
const ACTIONS: Readonly<Record<Role, Readonly<Record<Operation, Action>>>> = {
  actor:         { drain: 'move',      leave: 'move',       upgrade: 'move',       'in place': 'move',      jobs: 'stay',       retire: 'stop' },
  goroutine:     { drain: 'wait',      leave: 'ask to end', upgrade: 'ask to end', 'in place': 'stay',      jobs: 'ask to end', retire: 'stop' },
  'pinned host': { drain: 'hand over', leave: 'hand over',  upgrade: 'hand over',  'in place': 'hand over', jobs: 'stay',       retire: 'wait' },
  'pinned key':  { drain: 'wait',      leave: 'wait',       upgrade: 'move',       'in place': 'move',      jobs: 'stay',       retire: 'wait' },
  service:       { drain: 'stay',      leave: 'stay',       upgrade: 'move',       'in place': 'move',      jobs: 'stay',       retire: 'wait' },
  proxy:         { drain: 'stay',      leave: 'stay',       upgrade: 'stay',       'in place': 'move',      jobs: 'stay',       retire: 'stay' },
}

/** True for the actor of a `perNode` group. This is read from its parent, so it survives an upgrade or a revival. */
export function isPerNode({ parent }: Pick<Cell, 'parent'>): boolean {
  return parent !== undefined && traitsOf(parent.protocol)?.pinsChildren === true
}

export function roleOf(cell: Cell): Role {
  const { extra } = cell
  if (extra?.run !== undefined) return 'goroutine'
  if (extra?.group !== undefined) return 'proxy'
  if (extra?.handover !== undefined) return 'pinned host'
  if (extra?.resident !== true) return isPerNode(cell) ? 'service' : 'actor'
  return extra.as === undefined || isPerNode(cell) ? 'service' : 'pinned key'
}

/** A goroutine is asked to end only if its successor waits elsewhere, or if it is supervised and its system ends. */
export function actionOf(cell: Cell, operation: Operation): Action {
  const action = ACTIONS[roleOf(cell)][operation]
  if (action !== 'ask to end') return action
  const { supervised, successor } = cell.extra!.run!
  if (operation === 'jobs') {
    const { closeStages } = threadOf(cell)
    return supervised && closeStages.ends(supervised.kind) && !closeStages.recalls.isOnCall(cell) ? action : 'stay'
  }
  if (successor === undefined || successor.thread === cell.core.platform.thread) return 'wait'
  return operation === 'upgrade' || successor.thread >= FIRST_REMOTE_THREAD ? action : 'wait'
}

/** What a drained thread may have to wait for. Only a `WorkKind` is the work of a user's actor that is still there. */
export type RemainingKind =
  | WorkKind
  /** The data that a pinned host gives to other nodes. */
  | 'handover'
  /** Any work of an actor that has moved, or of a proxy, which passes on the messages of others. */
  | 'left behind'
  /** What others expect of the node: a relayed reply, a message to a key that cannot move, a channel's values. */
  | 'service'

interface WorkRule {
  /** What the end of the actor's `ctx` does to the work. `may fail`: it goes on, unless it uses that `ctx`. */
  readonly atMove: 'cut' | 'may fail' | 'goes on'
  /**
   * Who waits for the work on a thread whose actors have moved. A `drain` is part of each leave, and waits until its last
   * call. The others wait for half of the deadline: `any leave`, or only a `leave` of a cluster that goes on.
   */
  readonly awaitedBy: 'drain' | 'any leave' | 'leave'
  /** How a program avoids the cut. */
  readonly advice?: string
}

const BEGIN_AGAIN = 'or begin the work again in started()'

export const WORK_RULES: Readonly<Record<RemainingKind, WorkRule>> = {
  'piped promise': { atMove: 'may fail', awaitedBy: 'any leave', advice: BEGIN_AGAIN },
  run: { atMove: 'cut', awaitedBy: 'leave', advice: BEGIN_AGAIN },
  'channel wait': { atMove: 'cut', awaitedBy: 'leave', advice: BEGIN_AGAIN },
  lock: { atMove: 'cut', awaitedBy: 'leave', advice: BEGIN_AGAIN },
  // Only a group of goroutines ends with `ctx`. A single one is an actor of its own.
  goroutine: {
    atMove: 'cut',
    awaitedBy: 'leave',
    advice: 'or give the goroutine a localName, and pass its ctx.signal to the wait between two jobs',
  },
  turn: { atMove: 'cut', awaitedBy: 'leave', advice: 'as the state keeps what the handler had changed until then' },
  transaction: { atMove: 'goes on', awaitedBy: 'drain' },
  handover: { atMove: 'goes on', awaitedBy: 'drain' },
  'left behind': { atMove: 'goes on', awaitedBy: 'drain' },
  service: { atMove: 'goes on', awaitedBy: 'leave' },
}
