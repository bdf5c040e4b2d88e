// What pages are promised:
//
// 1. A live answer equals a fresh ask by the same caller, once things have settled.
// 2. A page gets each event, or `missed`.
// 3. Nobody hears anything after losing the right to it.
// 4. A page whose login has ended learns that as its calls do, and one whose login was renewed goes on.
import { isDeepStrictEqual } from 'node:util'
import type { Page } from './page.ts'

/** What the search has done to the room and its pages. */
export interface Facts {
  readonly host: string
  readonly feedLifetime: number
  /** When each command was sent, by its number. */
  readonly sentAt: number[]
  /** The numbers of the events whose command has succeeded. */
  readonly said: number[]
  /** The times at which the room may have lost its state, or nodes their contact. */
  readonly losses: { readonly what: 'state' | 'contact'; readonly from: number; readonly until: number }[]
  readonly revokedAt: Map<string, number>
  /** The users for whom a ban was sent. */
  readonly banned: Set<string>
}

/** Promises 1 and 4. */
export async function judgeShown(page: Page, { banned }: Facts): Promise<string[]> {
  const faults: string[] = []
  const hasLogin = page.loginEndsAt === Infinity
  const feeds = Array.from(page.feeds, ([name, log]) => ({ name, ...log, shown: log.received.at(-1)?.data }))
  for (const { name, state, problem, shown } of feeds) {
    const isGuarded = name === 'said' || name === 'secret'
    if (isGuarded && banned.has(page.name) && problem === 403) continue
    const { data, status } = await page.ask(name === 'said' ? 'secret' : name)
    const feed = `${page.name}'s feed '${name}' is ${state}, with the problem ${problem}`
    if (status === 401) {
      if (state === 'open' || problem !== 401) faults.push(`ended login: a call gets 401, and ${feed}`)
    } else if (status !== undefined) faults.push(`no answer: a call of ${page.name} gets ${status}`)
    else if (state !== 'open' || (hasLogin && problem !== undefined)) faults.push(`valid login: ${feed}`)
    else if (name !== 'said' && !isDeepStrictEqual(shown, data))
      faults.push(`live answer: ${page.name} shows ${JSON.stringify(shown)}, and an ask gets ${JSON.stringify(data)}`)
  }
  return faults
}

/** Promise 2. A `missed` counts only if it comes after the event, as the page then reloads. */
export function judgeEvents(page: Page, { host, said, sentAt, losses }: Facts): string[] {
  const { state, openedAt } = page.feeds.get('said')!
  const received = page.secrets('said')
  const numbers = received.map(({ data }) => data.n)
  // a feed that has ended is owed nothing after its last event
  const last = state === 'open' ? Infinity : Math.max(0, ...numbers)
  const isLost = (n: number): boolean => !numbers.includes(n) && !page.missedAt.some(at => at >= sentAt[n]!)
  // nor the events of the other side of a partition, for which `missed` is due only when that is over
  const isOnOtherSide = (at: number): boolean =>
    host.startsWith('available') &&
    losses.some(({ what, from, until }) => what === 'contact' && at >= from && at <= until)
  const isOwed = (n: number): boolean => n < last && (state === 'open' || !isOnOtherSide(sentAt[n]!))
  const lost = said.filter(n => sentAt[n]! > openedAt && isOwed(n) && isLost(n))
  const twice = numbers.filter((n, at) => numbers.indexOf(n) < at && !page.missedAt.some(time => time >= sentAt[n]!))
  return [
    ...(lost.length > 0 ? [`events: ${page.name} got neither ${lost.join()} nor 'missed'`] : []),
    ...(twice.length > 0 ? [`events: ${page.name} got ${twice.join()} twice`] : []),
  ]
}

/** Promise 3. */
export function judgeRights(page: Page, { host, feedLifetime, sentAt, losses, revokedAt }: Facts): string[] {
  const loginEnd = revokedAt.get(page.name) ?? page.loginEndsAt + feedLifetime
  /** Whether a ban may not hold at some time in this span: the room has forgotten it, or a copy has yet to learn of it. */
  const mayLackBan = (from: number, until: number): boolean =>
    losses.some(loss => loss.from <= until && loss.until >= from && forgets(host, loss.what))
  return (['said', 'secret'] as const).flatMap(feed =>
    page.secrets(feed).flatMap(({ at, data: { n, banned } }) => {
      const heard = `${page.name}'s feed '${feed}' got ${n} at ${Math.round(at)}`
      if (sentAt[n]! > loginEnd) return [`rights: ${heard}, after the end of its login`]
      return banned.includes(page.name) && !mayLackBan(sentAt[n]!, at) ? [`rights: ${heard}, after its ban`] : []
    }),
  )
}
function forgets(host: string, loss: 'state' | 'contact'): boolean {
  return host.startsWith('available') ? loss === 'contact' : /^(plain|pool|singleton|sharded)$/.test(host)
}
