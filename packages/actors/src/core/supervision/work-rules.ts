// What becomes of each kind of work under way when its actor or its node goes. docs/actors/moving.md shows users the
// same table. cuts.ts and core/cluster/remaining-work.ts only read it.
import type { WorkKind } from '../turns/under-way.ts'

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
