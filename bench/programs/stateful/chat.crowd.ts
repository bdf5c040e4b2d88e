// What the clients do, whatever their library. Each checks that it hears all news of its room, in order.
import { setTimeout as sleep } from 'node:timers/promises'
import { inFlight, offer, p99, scatter } from './member.ts'
import { type Line, type News, now } from './chat.work.ts'

export interface Visitor {
  say(line: Line): void
  play(ticks: number): void
}
export interface Heard {
  readonly count: number
  readonly p99: number
}

const PER_ROOM = 10
const SECONDS_BETWEEN_LINES = 4
const TEXT = 'has anybody seen the second key? I have looked behind the mill and under the bridge, twice'

/** Calls `send` at a fixed rate, however slow the server is. */
async function paced(count: number, perSecond: number, send: (n: number) => void): Promise<void> {
  const startedAt = performance.now()
  for (let n = 0; n < count; n++) {
    const earlyMs = startedAt + (n * 1000) / perSecond - performance.now()
    if (earlyMs > 0) await sleep(earlyMs)
    send(n)
  }
}

export function crowd(enter: (name: string, room: string, hear: (news: News) => void) => Promise<Visitor>): void {
  const visitors: Visitor[] = []
  let record = (_news: News): void => {}

  async function hearAll(count: number, cause: () => Promise<void>): Promise<Heard> {
    const all = Promise.withResolvers<void>()
    const delays: number[] = []
    record = ({ at }) => {
      if (delays.push(now() - at) === count) all.resolve()
    }
    await Promise.all([cause(), all.promise])
    return { count, p99: p99(delays) }
  }

  offer({
    async join(rooms: number) {
      await inFlight(rooms * PER_ROOM, 20, async n => {
        let last = 0
        visitors[n] = await enter(`user-${n}`, `room-${n % rooms}`, news => {
          if (news.seq !== ++last) throw new Error(`user-${n} heard ${news.seq} instead of ${last}`)
          record(news)
        })
      })
    },
    chat(seconds: number) {
      const rate = Math.ceil(visitors.length / SECONDS_BETWEEN_LINES)
      const speak = (n: number) => visitors[scatter(n) % visitors.length]!.say({ text: TEXT.slice(n % 60), at: now() })
      return hearAll(rate * seconds * PER_ROOM, () => paced(rate * seconds, rate, speak))
    },
    play(ticks: number) {
      const rooms = visitors.length / PER_ROOM
      return hearAll(visitors.length * ticks, () => paced(rooms, 2 * rooms, n => visitors[n]!.play(ticks)))
    },
  })
}
