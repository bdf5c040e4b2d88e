// Decides which messages go to an actor's interleaved queue, and so may run during a suspended turn.
//
// Invariant: a program's subscription that begins "from now on" keeps its place in the mailbox, so it gets no events of the
// messages that were sent before it.
import { FOLLOW } from '../behaviors/built-in.ts'
import type { Parcel } from '../frames/frame.ts'
import { METHOD_SHIFT, PARCEL } from '../frames/message.ts'
import type { Cell } from './cell.ts'

type FollowArguments = readonly [follower: unknown, token: number, request: { readonly after?: unknown }]

export function mayInterleave(cell: Cell, head: number, argument: unknown): boolean {
  const { methods, hasInterleavingRead } = cell.loaded!
  const method = methods[head >> METHOD_SHIFT]
  if (!hasInterleavingRead || method?.name !== FOLLOW) return method?.interleave === true
  // The live answer of an interleaving read needs its subscription to be served during a turn, too.
  try {
    const { bytes, start, end } = argument as Parcel
    const args = (head & PARCEL) === 0 ? argument : cell.core.platform.codec.decode(bytes, start, end, cell)
    return (args as FollowArguments)[2].after !== 0
  } catch {
    return false // Its turn reports it as unreadable.
  }
}
