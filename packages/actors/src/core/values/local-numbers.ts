// Sendable wrappers for numbers that have a meaning only in this process: thread ids, and times of the shared clock.
// The wire codec translates them for other nodes.
//
// Invariant: a thread id or a time in a value that may leave the process is always wrapped, never a bare number.
import { serializerKey, type Serializer } from './sendable.ts'

/** A thread id of this process, wrapped so that it is translated when it is sent to another node. */
export class ThreadNumber {
  readonly number: number
  constructor(number: number) {
    this.number = number
  }
  declare readonly [serializerKey]: Serializer<ThreadNumber>
}
export const threadNumberSerializer: Serializer<ThreadNumber> = {
  tag: 'thread number',
  wire: 'place',
  pack: ({ number }) => number,
  unpack: plain => new ThreadNumber(plain as number),
}
Object.defineProperty(ThreadNumber.prototype, serializerKey, { value: threadNumberSerializer })

export function threadNumbers(threads: Iterable<number>): ThreadNumber[] {
  return Array.from(threads, thread => new ThreadNumber(thread))
}
export function numbersOf(threads: readonly ThreadNumber[]): number[] {
  return threads.map(({ number }) => number)
}

/** A time in ms of this process's clock, or Infinity. It is sent to other nodes as the time that remains. */
export class Moment {
  readonly at: number
  constructor(at: number) {
    this.at = at
  }
  declare readonly [serializerKey]: Serializer<Moment>
}
export const momentSerializer: Serializer<Moment> = {
  tag: 'moment',
  wire: 'moment',
  pack: ({ at }) => at,
  unpack: plain => new Moment(plain as number),
}
Object.defineProperty(Moment.prototype, serializerKey, { value: momentSerializer })
