// Validates the frames that arrive on a path, on real and simulated threads.
//
// Invariant: the hub must know which threads actors have moved in from, and may already have reported that none has. So
// an arriving actor is flagged first, and accepted only if its node is not down after that (remote-flags.ts).
import { callSchemas } from '../../core/thread/cluster-part.ts'
import { HANDOFF, homeOf } from '../../core/frames/frame.ts'
import { OFFER } from '../../core/frames/move-frame.ts'
import { systemSerializers } from '../../core/thread/serializers.ts'
import { FrameValidator } from '../codec/wire-frame.ts'
import type { RemoteFlags } from './remote-flags.ts'
import type { PathReaderDeps } from './reader.ts'

export function createPathValidator(flags: RemoteFlags): PathReaderDeps['enter'] {
  const gate = new FrameValidator(systemSerializers, callSchemas)
  return (bytes, words, base, length, tables, from, sentAt) => {
    const kind = gate.enter(bytes, words, base, length, tables, sentAt)
    if (kind !== HANDOFF || (words[base + 4]! & 0xffff) !== OFFER) return true
    flags.setActorArrived(from)
    flags.setActorArrived(homeOf(words[base + 2]!))
    return !flags.isDown(from)
  }
}
