// An actor that follows another one: each event becomes a call of one of its own handlers.
//
// Invariants: it is a part of the actor's life, as timers and watches are: it ends with that, and moves. What is told
// to somebody who does not follow any more is answered by that.
import type { ActorRef } from '../actors/ref.ts'
import type { Cell } from '../turns/cell.ts'
import { FOLLOW, UNFOLLOW } from '../behaviors/built-in.ts'
import type { News, Wish } from './feed.ts'
import type { Hearing } from '../turns/followed.ts'
import { KEPT, parts } from './history.ts'
import { threadOf } from './thread.ts'

/** Plain data. */
export type HearingData = readonly [token: number, hearing: Hearing]

/** In place of the id of the last event: the actor has ended, so all events of the next actor of its key are new. */
const ENDED = '~ended'
const beginning = ({ at }: Hearing): Wish => ({ begin: true, after: at === '' ? 0 : at === ENDED ? KEPT : at })

const selfOf = (cell: Cell): ActorRef => cell.extra!.as?.bound(cell) ?? threadOf(cell).feeds.refOf(cell)
function ask(cell: Cell, token: number, { to }: Hearing, wish: Wish): void {
  to.tellUnknown(FOLLOW, [selfOf(cell), token, wish])
}

export function follow(cell: Cell, hearing: Hearing): void {
  const { more } = cell
  cell.methodNamed(hearing.method) // throws where there is none
  const token = ++more.timersMade
  ;(more.hears ??= new Map()).set(token, hearing)
  more.touch()
  threadOf(cell).feeds.hears(cell)
  ask(cell, token, hearing, { begin: true, after: 0 })
}

/** What was said since, if anything: a message may have been lost with a thread. */
export function renew(cell: Cell): void {
  for (const [token, hearing] of cell.extra?.hears ?? []) {
    const { at } = hearing
    ask(cell, token, hearing, at === '' || at === ENDED ? beginning(hearing) : { after: at })
  }
}

export function hear(cell: Cell, token: number, news: News, sender: ActorRef | undefined): void {
  const hearing = cell.extra?.hears?.get(token)
  if (hearing === undefined) return sender?.tellUnknown(UNFOLLOW, [selfOf(cell), token])
  if (news.lost !== true || news.events.length > 0) deliver(cell, hearing, news)
  if (news.lost !== true) return
  if (news.ended === true) hearing.at = ENDED
  ask(cell, token, hearing, beginning(hearing))
}
function deliver(cell: Cell, hearing: Hearing, { at, events }: News): void {
  const [born, last] = parts(at)
  const [before, heard] = parts(hearing.at)
  const first = last - events.length
  const fresh = born === before ? events.slice(Math.max(0, heard - first)) : events
  hearing.at = at
  cell.extra!.touch()
  const method = cell.methodNamed(hearing.method)
  for (const [name, data] of fresh) {
    if (name !== hearing.name) continue
    const args = [...hearing.args, data].map(one => cell.core.copyFor(one, cell))
    cell.notify(method, args)
  }
}

/** Its life is over. */
export function stopHearing(cell: Cell): void {
  const hears = cell.extra?.hears
  if (hears === undefined) return
  cell.extra!.hears = undefined
  for (const [token, { to }] of hears) to.tellUnknown(UNFOLLOW, [selfOf(cell), token])
}
