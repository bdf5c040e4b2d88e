// Encodes votes for the disk with hand-written msgpack. Encoding them with msgpackr, key by key, would cost a leader
// more than all its other work for an entry.
//
// Invariants:
// - The output decodes exactly as if msgpackr had packed the votes, so every release can read it.
// - The fields that differ between commands are fixed-width numbers at fixed offsets in a template.
// - Entries other than commands are rare, and go through msgpackr.
import type { Sealed } from '@troupe/actors/hosting'
import { packStored, sealedFrom } from '@troupe/actors/internal'
import { type Ballot, compareBallots } from '../../ballot.ts'
import type { Vote } from '../../decree/messages.ts'
import type { Entry } from '../../log/messages.ts'
import type { StoreEffect } from '../../log/storage.ts'

type Votes = readonly Vote<Entry<Sealed>>[]
type Record = Extract<StoreEffect<Sealed>, { do: 'persist' }>['record']
/**
 * A disk write whose votes are already encoded. The bytes are wrapped as `Sealed` (immutable, serialized), so they
 * reach the store without being copied.
 */
export type PackedEffect =
  | Extract<StoreEffect<Sealed>, { do: 'snapshot' }>
  | {
      readonly do: 'persist'
      readonly record: Omit<Record, 'votes'> & { readonly packed?: { readonly count: number; readonly value: Sealed } }
    }

export function packedEffect(effect: StoreEffect<Sealed>): PackedEffect {
  if (effect.do === 'snapshot') return effect
  const { votes = [], ...record } = effect.record
  if (votes.length === 0) return { do: 'persist', record }
  return { do: 'persist', record: { ...record, packed: { count: votes.length, value: sealedFrom(packVotes(votes)) } } }
}

/** The msgpack tag of a small map; the low bits hold its size. */
const MAP_TAG = 0x80
/** The msgpack tag of a 64-bit float. */
const FLOAT_TAG = 0xcb
/** The msgpack tag of binary data with a 32-bit length. */
const BYTES_TAG = 0xc6
/** The msgpack tag of an array with a 32-bit length. */
const ARRAY_TAG = 0xdd
const FLOAT_BYTES = 9
const LENGTH_BYTES = 5
const float = [FLOAT_TAG, 0, 0, 0, 0, 0, 0, 0, 0]
const pairs = (count: number): readonly number[] => [MAP_TAG | count]

/** The encoding of a vote before its ballot, and from there up to its command's bytes. */
const BEFORE_BALLOT = Uint8Array.from([...pairs(2), ...packStored('ballot')])
const AFTER_BALLOT = Uint8Array.from([
  ...[...packStored('value'), ...pairs(6), ...packStored('kind'), ...packStored('command')],
  ...['time', 'session', 'answered', 'number'].flatMap(name => [...packStored(name), ...float]),
  ...[...packStored('command'), ...pairs(1), ...packStored('bytes'), BYTES_TAG, 0, 0, 0, 0],
])

/** The cached encoding of a vote up to its command's bytes. It depends only on the ballot. */
let template: { readonly ballot: Ballot; readonly bytes: Uint8Array } | undefined
function templateOf(ballot: Ballot): Uint8Array {
  if (template === undefined || compareBallots(template.ballot, ballot) !== 0)
    template = { ballot, bytes: Buffer.concat([BEFORE_BALLOT, packStored(ballot), AFTER_BALLOT]) }
  return template.bytes
}
/**
 * This and the next four constants locate the numeric fields in a vote's cached encoding (the template), in bytes back
 * from its end.
 */
const LENGTH_OFFSET = LENGTH_BYTES - 1
const NUMBER_OFFSET = packStored('command').length + 1 + packStored('bytes').length + LENGTH_BYTES + FLOAT_BYTES - 1
const ANSWERED_OFFSET = NUMBER_OFFSET + packStored('number').length + FLOAT_BYTES
const SESSION_OFFSET = ANSWERED_OFFSET + packStored('answered').length + FLOAT_BYTES
const TIME_OFFSET = SESSION_OFFSET + packStored('session').length + FLOAT_BYTES

/** Encodes votes as a msgpack array that the store's `unpack` decodes like the output of msgpackr. */
function packVotes(votes: Votes): Uint8Array {
  const parts = partsOf(votes)
  const length = parts.reduce((sum, { before, bytes }) => sum + before.length + bytes.length, LENGTH_BYTES)
  const all = new Uint8Array(length)
  const view = new DataView(all.buffer)
  all[0] = ARRAY_TAG
  view.setUint32(1, votes.length)
  let at = LENGTH_BYTES
  for (const [index, { before, bytes }] of parts.entries()) {
    all.set(before, at)
    at += before.length
    const { value } = votes[index]!
    if (value.kind === 'command') {
      view.setFloat64(at - TIME_OFFSET, value.time)
      view.setFloat64(at - SESSION_OFFSET, value.session)
      view.setFloat64(at - ANSWERED_OFFSET, value.answered)
      view.setFloat64(at - NUMBER_OFFSET, value.number)
      view.setUint32(at - LENGTH_OFFSET, bytes.length)
    }
    all.set(bytes, at)
    at += bytes.length
  }
  return all
}
const NO_BYTES = new Uint8Array()
function partsOf(votes: Votes): { readonly before: Uint8Array; readonly bytes: Uint8Array }[] {
  return votes.map(vote => {
    const { ballot, value } = vote
    if (value.kind !== 'command') return { before: packStored(vote), bytes: NO_BYTES }
    return { before: templateOf(ballot), bytes: value.command.bytes }
  })
}
