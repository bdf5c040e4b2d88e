// Finds the encoded values in a frame of any kind.
import { CHANNEL_WORDS, CLAIM, CLAIM_WORDS } from './channel-frame.ts'
import * as frame from './frame.ts'
import { HANDOFF_WORDS, OFFER } from './move-frame.ts'

/** Returns the byte offsets of a frame's arguments and, in a frame that moves an actor, of the state before them. */
export function bodyAt(words: Int32Array, base = 0): { state: number; body: number } {
  const head = words[base + 1]!
  const flags = (head >>> 8) & 255
  let at = base + frame.HEADER_WORDS
  switch (frame.kindIn(head)) {
    case frame.CHANNEL:
      at = base + CHANNEL_WORDS + ((flags & CLAIM) !== 0 ? CLAIM_WORDS : 0)
      break
    case frame.HANDOFF: {
      const state = (base + HANDOFF_WORDS) * 4
      return { state, body: (words[base + 4]! & 0xffff) === OFFER ? state + words[base + 8]! : state }
    }
    case frame.TELL:
    case frame.ASK:
    case frame.CALL:
      if ((flags & frame.ROUTED) !== 0) at += frame.ROUTED_WORDS
      if ((flags & frame.SENDER) !== 0) at += frame.SENDER_WORDS
      if ((flags & frame.DEADLINE) !== 0) at++
      if ((flags & frame.CHAIN) !== 0) at += 1 + words[at]! * frame.CHAIN_WORDS
      if ((flags & frame.TRACE) !== 0) at += frame.traceWords(words, at)
  }
  return { state: at * 4, body: at * 4 }
}
