// Enumerates the thread ids in a frame's header and sections. Threads in the arguments are encoded as strings instead.
//
// Invariant: these are the words that runtime/codec/wire-frame.ts translates when a frame enters another process.
import * as channel from './channel-frame.ts'
import * as frame from './frame.ts'

/** Calls `visit` with each thread id in the frame at word `base`. Unused fields may be reported as thread 0. */
export function eachThread(words: Int32Array, base: number, visit: (thread: number) => void): void {
  const head = words[base + 1]!
  const flags = (head >>> 8) & 255
  const kind = frame.kindIn(head)
  if (kind === frame.REPLY || kind === frame.FAILURE) return
  visitAddressWord(words[base + 2]!, visit)
  if (kind === frame.CHANNEL) return visitChannelFrame(words, base, visit)
  if ((flags & frame.ROUTED) !== 0) visit(words[base + frame.FIRST_SENDER]!)
  if (kind !== frame.TELL && kind !== frame.ASK) return
  let at = base + frame.HEADER_WORDS + ((flags & frame.ROUTED) === 0 ? 0 : frame.ROUTED_WORDS)
  if ((flags & frame.SENDER) !== 0) {
    visitAddressWord(words[at]!, visit)
    at += frame.SENDER_WORDS
  }
  if ((flags & frame.DEADLINE) !== 0) at++
  if ((flags & frame.CHAIN) === 0) return
  const end = at + 1 + words[at]! * frame.CHAIN_WORDS
  for (at++; at < end; at += frame.CHAIN_WORDS) visitAddressWord(words[at]!, visit)
}
/** Visits both thread ids in an actor's packed address: the thread it was spawned on, and the one that spawned it. */
function visitAddressWord(word: number, visit: (thread: number) => void): void {
  visit(frame.homeOf(word))
  visit(frame.birthOf(word))
}
function visitChannelFrame(words: Int32Array, base: number, visit: (thread: number) => void): void {
  const op = words[base + 4]! >>> 24
  if (op === channel.GREET || op === channel.MOVED) visit(words[base + 7]!)
  if (op === channel.BROKEN) visit(words[base + 5]!)
}
