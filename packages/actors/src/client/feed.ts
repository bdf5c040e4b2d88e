// One feed: where it goes on after an interruption, and when. Pure: time and chance are given.
//
// Invariants:
// - A feed ends for good only where its gateway refuses it. Anything else that happens to it passes, and it is asked
//   for again: soon at first, then ever later, and at random, as all pages lose a server at the same moment.
// - What goes wrong after a while of quiet begins again with the first pause.
import type { CallOptions } from './door-types.ts'
import type { CallError } from './failure.ts'

export interface Feed {
  /** Its number in messages. */
  readonly of: number
  readonly path: string
  readonly hear: (data: unknown) => void
  readonly missed: () => void
  readonly problem: (error: Error) => void
  readonly state?: CallOptions['state']
  /** Whether a message has come since it was last interrupted. */
  isLive?: boolean
  /** The id of the last event that was heard: it goes on behind that one. */
  last?: string | undefined
  /** Its last message. An answer may come twice, and is given once. */
  said?: string
  /** When it was asked for last, in ms. */
  asked: number
  /** From when on it is to be asked for; never while it is open. */
  from: number
  /** Pauses since it last went well. */
  pauses: number
}

/** ms. */
const [SOONEST, LATEST] = [250, 15_000]
/** ms after which a feed has gone well. */
const WELL = 30_000

/**
 * Says when a feed is asked for again that was interrupted. False: it is refused, and is not. `chance` is from 0 to 1.
 */
export function interrupted(feed: Feed, now: number, chance: number, error?: CallError): boolean {
  const { status = 0, retryAfter = 0 } = error ?? {}
  if (now - feed.asked > WELL) feed.pauses = 0
  const mayPass = status < 400 || status > 499 || status === 429 || (status === 401 && feed.pauses === 0)
  const spread = Math.min(LATEST - SOONEST, SOONEST * 2 ** feed.pauses++)
  feed.from = now + Math.max(SOONEST, retryAfter * 1_000) + chance * spread
  return mayPass
}
