// The sizes of the optional sections between a frame's header and its arguments (core/frames/frame.ts).
import type { Chain } from '../actors/chain.ts'
import * as frame from '../frames/frame.ts'

/** Returns the number of words in the optional sections between a frame's header and its arguments. */
export function sectionWords(flags: number, chain: Chain | undefined): number {
  const routed = (flags & frame.ROUTED) === 0 ? 0 : frame.ROUTED_WORDS
  const sender = (flags & frame.SENDER) === 0 ? 0 : frame.SENDER_WORDS
  const deadline = (flags & frame.DEADLINE) === 0 ? 0 : 1
  return routed + sender + deadline + (chain === undefined ? 0 : 1 + entriesOf(chain) * frame.CHAIN_WORDS)
}

/** Returns how many of the nested asks in `chain` a frame carries for deadlock detection. */
export function entriesOf(chain: Chain): number {
  return Math.min(chain.length, frame.MAX_CHAIN_ENTRIES)
}
