// What a gateway knows: the calls of its thread that a replicated group has yet to answer, and whom it asks.
//
// Invariants: calls are in the order in which they came, and so are their numbers, of which none is left out. What has not
// been sent to whoever is asked now goes out soon.
import type { Context, Later, Ref } from '@troupe/actors'
import type { CallKey, Sealed } from '@troupe/actors/hosting'
import type { Ballot } from '../ballot.ts'
import { Flood } from './flood.ts'
import type { GroupRefused } from './group-errors.ts'
import type { Entry } from './replica-driver.ts'
import { Throughput } from './throughput.ts'
import { Window } from './window.ts'

export interface Waiting {
  readonly reply: Later<unknown> | undefined
  /** ms by `clock`: when whoever asks gives up, and when that began. */
  readonly until: number
  readonly since: number
}
export interface Pending extends Waiting {
  /** Undefined once it is given up. */
  command: Sealed | undefined
  /** To whom is asked now. */
  isSent: boolean
  /** How many times it was sent and may still be applied; undefined: it was never sent. */
  open?: number
  /** A tell of another group: it is never given up, and the group drops a repeat. */
  readonly isNumbered?: boolean
  /** Of the last of a batch of those: told when the group has it. */
  readonly arrived?: Later<void> | undefined
  /** It may be made again, by way of any client. */
  readonly key?: CallKey | undefined
}
/** Tells of another group, and who learns that all of them have arrived. */
export interface NumberedBatch {
  readonly commands: readonly Sealed[]
  readonly arrived: Later<void>
}
interface Reading extends Waiting {
  /** It only finds out whether the group has a state (numbered-tells.ts). */
  readonly isProbe?: true
  readonly query: Sealed
  readonly isStale: boolean
  /** The calls before this number came before it. */
  next: number
  isSent: boolean
  /** Of a stale one, which any replica answers: how many did not. */
  tries: number
}
export interface Calls {
  readonly group: string
  /** The replicas that are known, those of this node first; and whom it asks now. */
  contacts: readonly Ref<Entry>[]
  leader: Ref<Entry> | undefined
  /** With which that one leads, if it has said so. */
  ballot: Ballot | undefined
  /** It is reached by way of another replica (relay.ts). */
  isRelayed: boolean
  /** Whoever leads, or is said to, did not answer. Until one does, relays are welcome. */
  isCutOff: boolean
  /** By their ids: until when replicas are not taken for the leader on the word of others. */
  readonly ruledOut: Map<string, number>
  /** Which of its lives has answered; 0: none has yet. */
  life: number
  /** 0: there is none yet; whoever opens it is asked once. */
  session: number
  isOpening: boolean
  next: number
  readonly pending: Map<number, Pending>
  readonly reading: Map<number, Reading>
  readonly late: Map<number, Waiting>
  /** Late replies that have come, for the group to forget. */
  heard: number[]
  isSoon: boolean
  /** Calls wait here until others are answered. */
  isHeld: boolean
  isSeeking: boolean
  /** When all replicas were last looked for, and for how many ms they are not again; and how many there are to be. */
  soughtAt: number
  pause: number
  size: number
  /** When the leader was last heard, or first asked. */
  heardAt: number
  /** When all were last asked who leads. */
  inquiredAt: number
  isLooking: boolean
  /** Handlers that change nothing: they need no entry in the log. */
  readonly: ReadonlySet<string>
  reads: number
  readonly window: Window
  readonly writeSpeed: Throughput
  readonly readSpeed: Throughput
  readonly flood: Flood
  /** How many calls were too many, or have waited in vain; and what one is told now that is too many. */
  refused: number
  refusal: GroupRefused | undefined
  /** The log has reported that numbered tells wait, and none has arrived since. */
  isStallLogged: boolean
  /** Numbered tells that wait until the group is known to have a state; undefined once it is. */
  early: NumberedBatch[] | undefined
}
type Names = 'flush' | 'look' | 'sought' | 'ended'
export type GatewayContext = Context<Calls, Names>

/** Microtasks: somewhat more than it takes a client from an answer to its next call. */
const BREATH = 16

export function noCalls(group: string): Calls {
  return {
    group,
    contacts: [],
    leader: undefined,
    ballot: undefined,
    isRelayed: false,
    isCutOff: false,
    ruledOut: new Map(),
    life: 0,
    session: 0,
    isOpening: false,
    next: 1,
    pending: new Map(),
    reading: new Map(),
    late: new Map(),
    heard: [],
    isSoon: false,
    isHeld: false,
    isSeeking: false,
    soughtAt: 0,
    pause: 0,
    size: 0,
    heardAt: 0,
    inquiredAt: 0,
    isLooking: false,
    readonly: new Set(),
    reads: 0,
    window: new Window(),
    writeSpeed: new Throughput(),
    readSpeed: new Throughput(),
    flood: new Flood(),
    refused: 0,
    refusal: undefined,
    isStallLogged: false,
    early: [],
  }
}
export function isIdle({ pending, reading, late, heard, isOpening }: Calls): boolean {
  return pending.size === 0 && reading.size === 0 && late.size === 0 && heard.length === 0 && !isOpening
}

/**
 * Sends what waits, once all that were answered together have had the time to ask again: else the first alone would go
 * to the disk, and all others behind it.
 */
export function soon(ctx: GatewayContext): void {
  const { state } = ctx
  if (state.isSoon) return
  state.isSoon = true
  ctx.pipe(breath(), 'flush')
}
async function breath(): Promise<void> {
  for (let n = 0; n < BREATH; n++) await Promise.resolve()
}
