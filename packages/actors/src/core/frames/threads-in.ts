// Which threads a frame mentions in its words: whose actors it is for and from, and by way of whom it goes. Arguments name
// threads by texts.
//
// Invariant: these are the words that runtime/codec/wire-frame.ts translates where the frame comes to another process.
import * as channel from './channel-frame.ts'
import * as frame from './frame.ts'

/** Calls `see` with the number of each thread in the frame at word `base`; 0 stands for some that are none. */
export function eachThread(words: Int32Array, base: number, see: (thread: number) => void): void {
  const head = words[base + 1]!
  const flags = (head >>> 8) & 255
  const kind = frame.kindIn(head)
  if (kind === frame.REPLY || kind === frame.FAILURE) return
  both(words[base + 2]!, see)
  if (kind === frame.CHANNEL) return ofChannel(words, base, see)
  if ((flags & frame.ROUTED) !== 0) see(words[base + frame.FIRST_SENDER]!)
  if (kind !== frame.TELL && kind !== frame.ASK) return
  let at = base + frame.HEADER_WORDS + ((flags & frame.ROUTED) === 0 ? 0 : frame.ROUTED_WORDS)
  if ((flags & frame.SENDER) !== 0) {
    both(words[at]!, see)
    at += frame.SENDER_WORDS
  }
  if ((flags & frame.DEADLINE) !== 0) at++
  if ((flags & frame.CHAIN) === 0) return
  const end = at + 1 + words[at]! * frame.CHAIN_WORDS
  for (at++; at < end; at += frame.CHAIN_WORDS) both(words[at]!, see)
}
/** A word with home and birth. */
function both(place: number, see: (thread: number) => void): void {
  see(frame.homeOf(place))
  see(frame.birthOf(place))
}
function ofChannel(words: Int32Array, base: number, see: (thread: number) => void): void {
  const op = words[base + 4]! >>> 24
  if (op === channel.GREET || op === channel.MOVED) see(words[base + 7]!)
  if (op === channel.BROKEN) see(words[base + 5]!)
}
