// Finds the calls with an idempotency key that wait for their turn, so that their receipts can be read ahead.
//
// Invariant: a message that cannot be read is passed over. It is reported when its turn comes.
import { readCall } from '../../core/actors/call.ts'
import { ONCE } from '../../core/behaviors/built-in.ts'
import type { Parcel } from '../../core/frames/frame.ts'
import { METHOD_SHIFT, PARCEL } from '../../core/frames/message.ts'
import type { Cell } from '../../core/turns/cell.ts'
import type { Mailbox } from '../../core/turns/queues/mailbox.ts'
import type { JsonText } from '../../store/contract.ts'
import { isName } from '../../store/names.ts'
import type { Activation } from '../activation.ts'
import { Delivery } from '../messages/inbox.ts'
import { type CallBody, callOf } from '../messages/message-body.ts'
import { receiptName } from './receipts.ts'

/** How many messages of a mailbox share one round trip for their receipts. Other keys still fit into that batch. */
const MAX_READ_AHEAD = 256

export interface WaitingCall {
  readonly handler: string
  /** The name of its receipt, if it can have one. */
  readonly receipt: string | undefined
}

/** Returns the `~once` call at `index` of the queue, unless it is malformed. `head` is that message's head. */
export function keyedCallAt(cell: Cell, queue: Mailbox, index: number, head: number): WaitingCall | undefined {
  if ((head & PARCEL) !== 0) {
    const { bytes, start, end } = queue.argumentAt(index) as Parcel
    try {
      queue.replaceAt(index, head & ~PARCEL, cell.core.platform.codec.decode(bytes, start, end, cell))
    } catch {
      return undefined
    }
  }
  const argument = queue.argumentAt(index)
  return keyedCall(argument instanceof Delivery ? argument.args : argument)
}

/** Returns the receipt's name for each keyed call that starts soon, from the store or from the mailbox. */
export function upcomingReceipts(activation: Activation): string[] {
  const { cell, inbox } = activation
  const calls = Array.from(inbox.waiting, ({ body }) => storedKeyedCall(activation, body))
  let index = 0
  for (const head of cell.mailbox?.heads() ?? []) {
    if (cell.loaded!.methods[head >> METHOD_SHIFT]?.name === ONCE)
      calls.push(keyedCallAt(cell, cell.mailbox!, index, head))
    if (++index === MAX_READ_AHEAD) break
  }
  return calls.flatMap(call => call?.receipt ?? [])
}

function storedKeyedCall(activation: Activation, body: JsonText): WaitingCall | undefined {
  try {
    const [method, args] = callOf(activation.data.decode(body) as CallBody)
    return method === ONCE ? keyedCall(args) : undefined
  } catch {
    return undefined
  }
}

function keyedCall(args: unknown): WaitingCall | undefined {
  if (!Array.isArray(args)) return undefined
  const { key, handler } = readCall(ONCE, args)
  if (typeof key?.key !== 'string') return undefined
  const name = receiptName(key, handler)
  return { handler, receipt: key.keepMs !== 0 && isName(name) ? name : undefined }
}
