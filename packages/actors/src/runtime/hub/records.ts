// The kinds of link records that two hubs exchange, and the JSON encoding of those that are not frames.
//
// Invariants:
// - A record is validated completely before it takes effect. An invalid one throws BadFrame, which ends the link.
// - All records share one order, so the notice of a thread's end follows all its frames.
import { HUB } from '../../core/peers/thread-ids.ts'
import type { Answer, Question } from '../inspection/endpoint.ts'
import { BadFrame } from '../codec/wire-bytes.ts'

/** Record kind: the texts that the numbers in later frames stand for (runtime/codec/wire-tables.ts). */
export const TABLE = 1
/** Record kind: frames, each followed by one word with the target thread, the sending thread and SYSTEM_BIT. */
export const FRAMES = 2
/** Record kind: threads of the sender that are gone, and their replacements. */
export const THREADS = 3
/** Record kind: asks the receiving node to pause or resume sending user frames to one of the sender's threads. */
export const FLOW = 4
/** Record kind: an inspector's question, or its answer. */
export const INSPECT = 5

/** A thread that is gone. `inOrder`: it ended gracefully. `heir`: its replacement, -1 for none, 0 if not yet known. */
export type GoneThread = readonly [thread: number, inOrder: boolean, heir: number]
export type Flow = readonly [thread: number, stopped: boolean]
export type InspectRecord = { readonly id: number } & ({ readonly question: Question } | { readonly answer: Answer })

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true })

export function packRecord(record: readonly GoneThread[] | Flow | InspectRecord): Uint8Array {
  return encoder.encode(JSON.stringify(record))
}
export function goneThreads(bytes: Uint8Array): GoneThread[] {
  const list = parsed(bytes)
  const isValid = Array.isArray(list) && list.length < HUB && list.every(isGoneThread)
  if (!isValid) throw new BadFrame('an invalid THREADS record', 0)
  return list
}
export function flow(bytes: Uint8Array): Flow {
  const record = parsed(bytes)
  if (!Array.isArray(record) || record.length !== 2 || !isThread(record[0]) || typeof record[1] !== 'boolean') {
    throw new BadFrame('an invalid FLOW record', 0)
  }
  return record as unknown as Flow
}
export function inspectRecord(bytes: Uint8Array): InspectRecord {
  const record = Object(parsed(bytes)) as { id?: unknown; question?: Partial<Question>; answer?: unknown }
  const { id, question, answer } = record
  const isValid =
    answer === undefined
      ? typeof question?.name === 'string' && typeof question.timeoutMs === 'number'
      : typeof answer === 'object' && answer !== null
  if (typeof id !== 'number' || !isValid) throw new BadFrame('an invalid INSPECT record', 0)
  return record as InspectRecord
}

const isThread = (value: unknown): boolean =>
  Number.isInteger(value) && (value as number) >= 0 && (value as number) < HUB
function isGoneThread(value: unknown): value is GoneThread {
  if (!Array.isArray(value) || value.length !== 3) return false
  const [thread, inOrder, replacement] = value as unknown[]
  const isReplacement = replacement === -1 || isThread(replacement)
  return isThread(thread) && typeof inOrder === 'boolean' && isReplacement
}
function parsed(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decoder.decode(bytes))
  } catch {
    return undefined
  }
}
