// Decides whether a thread that uses a ring should ask for the channel's home. The rules are those of ../placement.ts,
// but the home sees no operations on a ring. Where it is matters little for speed, but the channel is lost with its thread.
import { PRODUCED_EPOCH } from '../../frames/channel-frame.ts'
import { receivesBeforeMove, sendsBeforeMove } from '../placement.ts'
import type { Ring } from './ring.ts'
import { RECEIVERS, type Seats, SENDERS } from './seats.ts'

type RingBufferAndWaiters = { readonly ring: Ring; readonly seats: Seats }
type ChannelOwnerLocation = { readonly epoch: number; readonly homeThread: number }

/** Threads take turns on a ring in bursts. So beside others, a thread counts as alone only after a run this many times as long. */
const BURST_FACTOR = 16
/** A thread that has received this many of its own values in a row would be faster with the home, and without a ring. */
const MIN_OWN_VALUES = 256

/** True if this thread is the only receiver. The main thread is never lost, and keeps a channel that has had several. */
export function shouldMoveChannelToReceiver(
  { ring, seats }: RingBufferAndWaiters,
  { epoch, homeThread }: ChannelOwnerLocation,
): boolean {
  const needed = receivesBeforeMove(epoch % PRODUCED_EPOCH)
  if (ring.receivedInARow < needed) return false
  if (!seats.haveOthersTried(RECEIVERS) || ring.ownInARow >= MIN_OWN_VALUES) return true
  const isRival = (seat: number): boolean => seat !== seats.own && seats.isParked(seat, RECEIVERS)
  return homeThread !== 0 && ring.receivedInARow >= BURST_FACTOR * needed && !seats.all.some(isRival)
}

/** True if this thread alone has tried to receive, and has waited so many times, as it does on a quiet channel. */
export function shouldMoveChannelToWaiter(
  { seats }: RingBufferAndWaiters,
  { epoch, homeThread }: ChannelOwnerLocation,
  waits: number,
): boolean {
  return homeThread !== 0 && waits >= receivesBeforeMove(epoch % PRODUCED_EPOCH) && !seats.haveOthersTried(RECEIVERS)
}

/** True if this thread is the only sender, and several receive. The loss of a receiver then spares the channel. */
export function shouldMoveChannelToSender(
  { ring, seats }: RingBufferAndWaiters,
  { epoch, homeThread }: ChannelOwnerLocation,
): boolean {
  const needed = sendsBeforeMove(epoch % PRODUCED_EPOCH)
  if (ring.sentInARow < needed || !seats.haveReceiversAlternated) return false
  return !seats.haveOthersTried(SENDERS) || (homeThread !== 0 && ring.sentInARow >= BURST_FACTOR * needed)
}
