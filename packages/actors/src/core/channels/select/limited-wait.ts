// A `send` or `receive` with a deadline or a signal. It is a select of one channel, so exactly one thing happens: the
// value is handed over, or the call rejects and has no effect.
import { Aborted, ActorStopped, Expired, SystemClosed, TurnEnded } from '../../errors.ts'
import type { Cell } from '../../turns/cell.ts'
import { ChannelCase, TimeCase } from './cases.ts'
import type { Chan, Received } from '../channel.ts'
import { selectFrom } from './select.ts'
import { isProducer } from '../stream.ts'
import { checkWaitOptions, type WaitOptions } from '../wait-options.ts'

/** Performs the operation. Resolves with what it has received, or with undefined for a send. */
export function performWithin(operation: ChannelCase, options: WaitOptions): Promise<Received | undefined> {
  const result: Promise<Received | undefined> = perform(operation, options).catch((error: unknown) => {
    // As with a plain wait, the end of the waiting code causes no unhandled rejection.
    if (error instanceof ActorStopped || error instanceof TurnEnded || error instanceof SystemClosed)
      result.catch(() => {})
    throw error
  })
  return result
}

/** Receives for a `for await` loop, which the close of its system ends without an error. */
export function receiveInLoop(chan: Chan, owner: Cell | undefined, signal: AbortSignal | undefined): Promise<Received> {
  if (signal === undefined) return chan.receive(owner, true)
  return perform(new ChannelCase(chan, owner, false, undefined), { signal }).catch((error: unknown) => {
    if (!(error instanceof SystemClosed) || chan.stream?.isProduced === true) throw error
    return { value: undefined, done: true }
  }) as Promise<Received>
}

export const abortedError = ({ id }: Chan, method: string, { reason }: AbortSignal): Aborted =>
  new Aborted(`${id}.${method}: its signal was aborted`, { actor: id, method, cause: reason })

async function perform(operation: ChannelCase, options: WaitOptions): Promise<Received | undefined> {
  const { chan, sends, owner } = operation
  const method = sends ? 'send' : 'receive'
  checkWaitOptions(method, options)
  const { deadline = Infinity, signal } = options
  const readerLeft = sends ? chan.stream?.sendError : undefined
  if (readerLeft !== undefined && isProducer(owner)) throw readerLeft
  try {
    const timeout = deadline === Infinity ? null : new TimeCase(deadline)
    const { case: name, ...received } = (await selectFrom({ operation, timeout }, { signal })) as { case: string }
    if (name === 'operation') return sends ? undefined : (received as Received)
  } catch (error) {
    if (!(error instanceof Aborted && signal?.aborted === true)) throw error
    throw abortedError(chan, method, signal)
  }
  throw new Expired(`${chan.id}.${method}: no ${sends ? 'room' : 'value'} within ${deadline} ms`, {
    actor: chan.id,
    method,
  })
}
