// Publishes a thread's current turn in four shared words, so that another thread can report where it is stuck.
//
// Invariants:
// - The words are written with plain stores, because they are on the path of every message: one per turn, and three
//   more when the actor changes. So they are reliable only while the thread is stalled.
// - The words show no turn between slices, and in code that resumes after an `await`.
import { Address } from '../actors/address.ts'
import type { ActorId } from '../errors.ts'
import { birthOf, highOf, homeOf, addressWord, protocolOf, protocolWord, serialOf } from '../frames/frame.ts'
import { METHOD_SHIFT } from '../frames/message.ts'
import type { TurnThread } from './thread.ts'

export const TURN_WORDS = 4
export const METHOD = 0
const PROTOCOL = 1
const ADDRESS = 2
const SERIAL = 3

/**
 * Each thread writes its running method to shared memory, for stall reports. This value means that no handler runs.
 * Lower values identify a lifecycle hook (`hookWord`).
 */
export const NO_TURN = -1
export const hooks = ['state', 'started', 'stopping', 'body'] as const
export type Hook = (typeof hooks)[number]
/** Encodes a running lifecycle hook as a negative method number, for the shared memory that stall reports read. */
export const hookWord = (hook: Hook): number => NO_TURN - 1 - hooks.indexOf(hook)

/** Writes the address of the actor whose turns run next to shared memory, for reports of a stalled thread. */
export function publishActor(words: Int32Array, address: Address): void {
  words[PROTOCOL] = protocolWord(address)
  words[ADDRESS] = addressWord(address)
  words[SERIAL] = address.serial
}

/** The turn that a thread is running, as another thread reads it from shared memory to report a stall. */
export interface PublishedTurn {
  readonly protocol: number
  readonly home: number
  readonly birth: number
  readonly serial: number
  /** A method number from the shared name table, or the name of a hook. */
  readonly method: number | Hook
}

/** Reads a thread's current turn from its shared words at index `at`. Returns undefined if no turn is running. */
export function readPublishedTurn(words: Int32Array, at: number): PublishedTurn | undefined {
  const head = words[at + METHOD]!
  const threads = words[at + ADDRESS]!
  const known = words[at + PROTOCOL]!
  const serial = serialOf(highOf(known), words[at + SERIAL]!)
  // Actor serial numbers start at 1, so 0 means that the thread has never recorded a running actor.
  if (head === NO_TURN || serial === 0) return undefined
  return {
    protocol: protocolOf(known),
    home: homeOf(threads),
    birth: birthOf(threads),
    serial,
    method: head >= 0 ? head >> METHOD_SHIFT : hooks[NO_TURN - 1 - head]!,
  }
}

/** Returns the actor id and method name of the handler that a thread is running, for a report that it is stuck. */
export function describeTurn(
  { behaviors, platform }: TurnThread,
  turn: PublishedTurn | undefined,
): { actor: ActorId | undefined; method: string | undefined } {
  if (turn === undefined) return { actor: undefined, method: undefined }
  const { protocol, home, birth, serial, method } = turn
  const { id } = new Address(behaviors.protocol(protocol), home, birth, serial)
  return { actor: id, method: typeof method === 'number' ? platform.methods.text(method) : method }
}
